"""Times how long the console takes to open folders of a bucket on a running cluster.

    . .dstorage/client.env
    scripts/bench folder BUCKET [PREFIX...]

It only reads. The gateway, which must be on 127.0.0.1, and the key come from AWS_ENDPOINT_URL,
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without a prefix it opens each folder on the path of the
bucket's first key, from the innermost to the top, whose listing has to skip all keys below it.

A time runs from the change of the route to the frame that shows the rows; `first` of the first folder
includes loading the page's scripts. Prints JSON, with times in milliseconds.
"""

import argparse
import json
import os
import statistics
import sys
from urllib.parse import quote

from cluster import s3_client
from console_case import CONSOLE, DESKTOP, TIMEOUT_MILLISECONDS, shared_browser

VARIABLES = ("AWS_ENDPOINT_URL", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
OPEN = """([fragment, limit]) => new Promise((resolve, reject) => {
    const previous = document.querySelector('.folder table');
    const start = performance.now();
    const observer = new MutationObserver(() => {
        const table = document.querySelector('.folder table');
        if (!table || table === previous) return;
        observer.disconnect();
        const rows = table.tBodies[0].rows.length;
        requestAnimationFrame(() => setTimeout(() => resolve([performance.now() - start, rows])));
    });
    observer.observe(document.body, {childList: true, subtree: true});
    setTimeout(() => reject(new Error(document.body.innerText)), limit);
    history.pushState(null, '', fragment);
    dispatchEvent(new HashChangeEvent('hashchange'));
})"""


def folders_of_first_key(s3, bucket):
    listed = s3.list_objects_v2(Bucket=bucket, MaxKeys=1).get("Contents")
    if not listed:
        sys.exit(f"the bucket {bucket} is empty")
    names = listed[0]["Key"].split("/")[:-1]
    return ["".join(f"{name}/" for name in names[:depth]) for depth in range(len(names), -1, -1)]


def signed_in_page(endpoint, key, secret):
    page = shared_browser().new_page(viewport=DESKTOP)
    page.goto(f"{endpoint.rstrip('/')}{CONSOLE}#/buckets")
    page.get_by_label("Access key ID").fill(key)
    page.get_by_label("Secret access key").fill(secret)
    page.get_by_role("button", name="Sign in").click()
    page.get_by_role("heading", name="Buckets", level=1).wait_for()
    page.locator(".loading").wait_for(state="detached")
    return page


def measure(page, bucket, prefix, runs):
    fragment = f"#/buckets/{bucket}/objects?prefix={quote(prefix)}"
    times, rows = zip(*(page.evaluate(OPEN, [fragment, TIMEOUT_MILLISECONDS]) for _ in range(runs)), strict=True)
    summary = {"first": times[0], "median": statistics.median(times), "max": max(times)}
    return {"rows": rows[0], **{name: round(value) for name, value in summary.items()}}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bucket")
    parser.add_argument("prefixes", nargs="*", metavar="prefix", help="a folder that is not empty, such as logs/")
    parser.add_argument("--runs", type=int, default=11, help="for each folder")
    arguments = parser.parse_args()
    if arguments.runs < 1:
        parser.error("--runs must be at least 1")
    if missing := [name for name in VARIABLES if not os.environ.get(name)]:
        parser.error(f"set {', '.join(missing)}")
    access = [os.environ[name] for name in VARIABLES]
    prefixes = arguments.prefixes or folders_of_first_key(s3_client(*access), arguments.bucket)
    page = signed_in_page(*access)
    results = {prefix or "/": measure(page, arguments.bucket, prefix, arguments.runs) for prefix in prefixes}
    print(json.dumps(results, indent=2))


if __name__ == "__main__":
    main()
