// The library, as pages import it.

export * from './api.js';
export * from './crc32.js';
export * from './dom.js';
export * from './errors.js';
export * from './format.js';
export * from './icons.js';
export * from './inputs.js';
export * from './paged-table.js';
export * from './permissions.js';
export * from './router.js';
export * from './session.js';
export * from './sha256.js';
export * from './sigv4.js';
export * from './theme.js';
export * from './transport.js';
export * from './ui/controls.js';
export * from './ui/dialogs.js';
export * from './ui/forms.js';
export * from './ui/layout.js';
export * from './ui/states.js';
export * from './xml.js';
