const FORMAT = new Intl.NumberFormat(undefined, { style: "currency", currency: "EUR" });

/** Amounts are stored as whole cents, because sums of fractions are not exact. */
export const money = (cents: number): string => FORMAT.format(cents / 100);

export const describe = ({ title, cents }: { title: string; cents: number }): string => `${title} (${money(cents)})`;
