/** The entry point `tabring/playwright`. */

export {};
