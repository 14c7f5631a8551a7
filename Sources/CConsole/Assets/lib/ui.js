// The components that pages are built from.

export {
	button,
	copyField,
	copyText,
	iconButton,
	reportError,
	rowAction,
	toast,
} from './ui/controls.js';
export { confirmAction, dialog, formDialog } from './ui/dialogs.js';
export { checkbox, field, fieldError, form, InputError } from './ui/forms.js';
export {
	badge,
	card,
	facts,
	notice,
	pageHeader,
	progress,
	stat,
	table,
	tabs,
} from './ui/layout.js';
export { emptyState, errorState, load, loadingState, poll } from './ui/states.js';
