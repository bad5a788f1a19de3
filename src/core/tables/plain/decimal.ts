/**
 * Adds numbers as the decimals that JSON prints, so that 0.1 + 0.2 is 0.3. Only one exact addition is needed, which
 * BigInt provides without a library for decimal arithmetic.
 */

/** The value is `digits` × 10^`exponent`. */
interface Decimal {
  readonly digits: bigint;
  readonly exponent: number;
}

/** The sum of two finite numbers, or undefined if no number prints as exactly that sum. */
export function exactSum(a: number, b: number): number | undefined {
  const exact = plus(decimalOf(a), decimalOf(b));
  const nearest = Number(`${exact.digits}e${exact.exponent}`);
  return Number.isFinite(nearest) && plus(exact, decimalOf(-nearest)).digits === 0n ? nearest : undefined;
}

function decimalOf(value: number): Decimal {
  const [mantissa = "", exponent = "0"] = String(value).split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

function plus(a: Decimal, b: Decimal): Decimal {
  const exponent = Math.min(a.exponent, b.exponent);
  const scaled = (each: Decimal): bigint => each.digits * 10n ** BigInt(each.exponent - exponent);
  return { digits: scaled(a) + scaled(b), exponent };
}
