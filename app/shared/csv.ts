/**
 * Exports a table as a CSV file for Excel and LibreOffice Calc: UTF-8 with a byte order mark, without which Excel
 * assumes a legacy code page. Numbers are written as numbers, and strings are protected so that they stay text.
 *
 * On the command line, LibreOffice 7.4 ignores the mark, so pass `--infilter=CSV:44,34,76` (59 for semicolons).
 */

import { downloadText } from "./download.ts";

export type CsvRows = readonly (readonly (string | number)[])[];
export type CsvDelimiter = "," | ";";

/** Strings that a spreadsheet would convert to a number, a date or a boolean: 007, 12E3, 1/2, May 2026, true. */
const CONVERTED = [
  /^[.(]?\d[\d\s.,:/%)e+-]*$/i,
  /^(?=.*\d)[\d ./-]*(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}[\d ,./-]*$/i,
  /^(true|false)$/i,
];
/** Conversions that lose nothing: integers too short for scientific notation, and ISO dates with an optional time. */
const HARMLESS = /^(0|[1-9]\d{0,10}|\d{4}-\d\d-\d\d( \d\d:\d\d(:\d\d)?)?)$/;
/** Excel rejects longer string literals in a formula. */
const LITERAL_LENGTH_MAX = 255;

/**
 * The delimiter that Excel expects in a locale. Excel splits on the system's list separator, which is a semicolon where
 * the decimal separator is a comma, and in Switzerland and Liechtenstein.
 */
export function csvDelimiter(locale: string = navigator.language): CsvDelimiter {
  return (1.5).toLocaleString(locale).includes(",") || /-(CH|LI)\b/.test(locale) ? ";" : ",";
}

export function csvText(rows: CsvRows, delimiter: CsvDelimiter): string {
  const cell = (value: string | number): string =>
    typeof value === "string" ? quote(protect(value)) : String(value).replace(".", delimiter === ";" ? "," : ".");
  return `\uFEFF${rows.map((row) => `${row.map(cell).join(delimiter)}\r\n`).join("")}`;
}

export function downloadCsv(fileName: string, rows: CsvRows, delimiter = csvDelimiter()): void {
  downloadText(fileName, csvText(rows, delimiter), "text/csv");
}

/** Quotes do not prevent a conversion, but the formula ="007" does. No pattern above admits a quotation mark. */
function protect(value: string): string {
  if (/^[=+@\t\r＝＋－＠-]/.test(value)) return `'${value}`;
  const isConverted = value.length <= LITERAL_LENGTH_MAX && CONVERTED.some((pattern) => pattern.test(value));
  return isConverted && !HARMLESS.test(value) ? `="${value}"` : value;
}

/** Any common delimiter is quoted. Otherwise a program that splits on it would start a cell, perhaps a formula. */
function quote(value: string): string {
  return /[",;\t\r\n]/.test(value) ? `"${value.replaceAll('"', '""')}"` : value;
}
