"""Small files that Chromium can show or play."""

import io
import wave

RECORD_VIDEO = """async () => {
    const canvas = Object.assign(document.createElement('canvas'), {width: 320, height: 180});
    const pen = canvas.getContext('2d');
    const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm;codecs=vp8'});
    const parts = [];
    recorder.ondataavailable = ({data}) => parts.push(data);
    recorder.start(100);
    for (let frame = 0; parts.filter((part) => part.size > 200).length < 3; frame += 1) {
        pen.fillStyle = `hsl(${200 + frame * 3} 60% 50%)`;
        pen.fillRect(0, 0, 320, 180);
        pen.fillStyle = 'white';
        pen.fillText(`frame ${frame}`, 20 + frame, 90);
        await new Promise(requestAnimationFrame);
    }
    await new Promise((resolve) => { recorder.onstop = resolve; recorder.stop(); });
    return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
}"""


def pdf(text, script=""):
    """One page with the text. The viewer runs the script when it opens the file."""
    content = f"BT /F1 24 Tf 30 100 Td ({text}) Tj ET"
    action = f"/OpenAction << /S /JavaScript /JS <{script.encode().hex()}> >>" if script else ""
    objects = [
        f"<< /Type /Catalog /Pages 2 0 R {action} >>",
        "<< /Type /Pages /Kids [3 0 R] /Count 1 >>",
        "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 300 200] /Contents 4 0 R /Resources 6 0 R >>",
        f"<< /Length {len(content)} >>\nstream\n{content}\nendstream",
        "<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>",
        "<< /Font << /F1 5 0 R >> >>",
    ]
    body, table = "%PDF-1.4\n", f"xref\n0 {len(objects) + 1}\n0000000000 65535 f \n"
    for number, one in enumerate(objects, 1):
        table += f"{len(body):010} 00000 n \n"
        body += f"{number} 0 obj\n{one}\nendobj\n"
    trailer = f"trailer\n<< /Size {len(objects) + 1} /Root 1 0 R >>\nstartxref\n{len(body)}\n%%EOF\n"
    return (body + table + trailer).encode()


def wav(seconds):
    """Silence."""
    file = io.BytesIO()
    with wave.open(file, "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(16_000 * seconds))
    return file.getvalue()


def webm(context):
    """A video of 320 by 180 pixels, which the browser records itself."""
    page = context.new_page()
    try:
        return bytes(page.evaluate(RECORD_VIDEO))
    finally:
        page.close()
