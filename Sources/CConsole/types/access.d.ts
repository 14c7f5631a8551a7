// The shared types of Assets/pages/access. Only the type checker reads this file.

interface Visit {
	query: URLSearchParams;
	signal: AbortSignal;
	view: TableView;
	reload: () => Promise<void>;
}

interface Section {
	label: string;
	subtitle: string;
	createLabel: string;
	create: (visit: Visit) => Promise<unknown>;
	list: (visit: Visit) => Promise<Child>;
}

type Key = {
	id: string;
	label: string;
	user?: string;
	isUserDisabled?: boolean;
	hasPolicy?: boolean;
	isEnabled: boolean;
	isExpired?: boolean;
	createdMilliseconds: number;
	expiresMilliseconds?: number;
	lastUsedMilliseconds?: number;
};

type Token = {
	id: string;
	role: string;
	label: string;
	createdMilliseconds: number;
	expiresMilliseconds: number;
	state: string;
};

type User = {
	name: string;
	email?: string;
	isEnabled: boolean;
	createdMilliseconds?: number;
	keyCount: number;
	bucketCount: number;
};
