/** Limits on expressions. The leader parses and evaluates them, so these bound its time and its stack. */

/** DynamoDB's own limits. */
export const EXPRESSION_BYTES_MAX = 4_096;
/** Comparators, logical and arithmetic operators, and functions in one expression. */
export const OPERATORS_MAX = 300;
export const IN_OPERANDS_MAX = 100;
export const PATH_DEPTH_MAX = 32;
export const LIST_INDEX_MAX = 2 ** 31 - 1;
/** The length of a placeholder such as `#name` or `:value`. */
export const PLACEHOLDER_BYTES_MAX = 255;
/** ExpressionAttributeNames and ExpressionAttributeValues together. */
export const SUBSTITUTIONS_BYTES_MAX = 2 * 1_048_576;

/** Open parentheses. An expression within OPERATORS_MAX needs more only if some of them are redundant. */
export const NESTING_MAX = OPERATORS_MAX + 2;
