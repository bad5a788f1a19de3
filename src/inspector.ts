/** The entry point `tabring/inspector`. */

export {};
