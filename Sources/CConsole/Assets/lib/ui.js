// The components that pages are built from.

export * from './ui/controls.js';
export * from './ui/dialogs.js';
export * from './ui/forms.js';
export * from './ui/layout.js';
export * from './ui/states.js';
