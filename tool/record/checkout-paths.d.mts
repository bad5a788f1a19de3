export function pathIn(checkout: string, path: string): string;
