/** The entry point `tabring/files`. */

export {};
