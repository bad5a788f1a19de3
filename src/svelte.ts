/** The entry point `tabring/svelte`. */

export {};
