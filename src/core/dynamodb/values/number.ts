/**
 * DynamoDB's numbers: decimals of up to 38 significant digits, from 1e-130 to below 1e126 in magnitude. The normalized
 * form has no exponent, no plus sign and no needless zeros, so equal numbers are equal strings.
 */

import Big from "big.js";
import { invalid } from "../errors.ts";
import { excerpt } from "./json-casts.ts";

const NUMBER_DIGITS_MAX = 38;
export const EXPONENT_MIN = -130;
export const EXPONENT_MAX = 125;

const SHORT_AND_NORMALIZED = /^-?[1-9]\d{0,18}(?:\.\d{0,18}[1-9])?$/;
const DECIMAL = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const ZEROS = "0".repeat(-EXPONENT_MIN);
const NOT_A_NUMBER = "The parameter cannot be converted to a numeric value";
const OVERFLOW = "Number overflow. Attempting to store a number with magnitude larger than supported range";
const UNDERFLOW = "Number underflow. Attempting to store a number with magnitude smaller than supported range";

/** A constructor of our own, because an application may change the settings of the shared one. */
const Decimal = Big();

export interface Scientific {
  readonly isNegative: boolean;
  /** Without leading and trailing zeros; empty for zero. */
  readonly digits: string;
  /** The power of ten of the first digit. */
  readonly exponent: number;
}

/** Unlike big.js, this allocates no array of digits, so the input may have any length. */
export function scientificOf(text: string): Scientific {
  const match = DECIMAL.exec(text);
  if (match === null) throw invalid(text === "" ? NOT_A_NUMBER : `${NOT_A_NUMBER}: ${excerpt(text)}`);
  const [, whole = "", fraction = "", power = "0"] = match;
  const all = whole + fraction;
  const first = all.search(/[1-9]/);
  if (first < 0) return { isNegative: false, digits: "", exponent: 0 };
  let end = all.length;
  while (all[end - 1] === "0") end--;
  const exponent = whole.length - first - 1 + Number(power);
  return { isNegative: text[0] === "-", digits: all.slice(first, end), exponent };
}

export function normalizeNumber(text: string): string {
  if (SHORT_AND_NORMALIZED.test(text)) return text;
  const { isNegative, digits, exponent } = scientificOf(text);
  if (digits === "") return "0";
  if (exponent > EXPONENT_MAX) throw invalid(OVERFLOW);
  if (exponent < EXPONENT_MIN) throw invalid(UNDERFLOW);
  if (digits.length > NUMBER_DIGITS_MAX)
    throw invalid(`Attempting to store more than ${NUMBER_DIGITS_MAX} significant digits in a Number`);
  return (isNegative ? "-" : "") + plainDecimal(digits, exponent + 1);
}

/** Not big.js's `toFixed`, which appends zeros one by one: its result for 1e125 occupies kilobytes of memory. */
function plainDecimal(digits: string, point: number): string {
  if (point <= 0) return `0.${ZEROS.slice(0, -point)}${digits}`;
  if (point >= digits.length) return digits + ZEROS.slice(0, point - digits.length);
  return `${digits.slice(0, point)}.${digits.slice(point)}`;
}

/** The result is exact. If it needs too many digits, DynamoDB reports an overflow instead of rounding. */
export function calculate(a: string, operator: "+" | "-", b: string): string {
  const result = operator === "+" ? new Decimal(a).plus(b) : new Decimal(a).minus(b);
  if (result.c.length > NUMBER_DIGITS_MAX) throw invalid(OVERFLOW);
  return normalizeNumber(result.toExponential());
}

export function compareNumbers(a: string, b: string): number {
  // Rounding to doubles never reverses an order, so only a tie needs the exact comparison.
  return a === b ? 0 : Number(a) - Number(b) || new Decimal(a).cmp(b);
}
