import { parse } from "csv-parse/sync";
import { expect, test } from "vitest";
import { csvDelimiter, csvText } from "./csv.ts";

const cellOf = (value: string | number) => parse(csvText([[value]], ","), { bom: true })[0]![0];

test("the file starts with a byte order mark, ends lines with CRLF, and keeps names in any script", () => {
  expect(csvText([["李明", "Фатима", "محمد"], [1]], ",")).toBe("\uFEFF李明,Фатима,محمد\r\n1\r\n");
});

test.each(["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "\r=1", "＝1"])("%j is not evaluated as a formula", (text) => {
  expect(cellOf(text)).toBe(`'${text}`);
});

test.each(["007", "12345678901234567890", "12E3", "1/2", "3-4", "1.10", "May 2026", "TRUE"])(
  "%j is not converted to a number, a date or a boolean",
  (text) => expect(cellOf(text)).toBe(`="${text}"`),
);

test.each(["4711", "s007", "May", "2026-03-01 10:15", 'a "b", c', "two\nlines", '1"&A1&"'])(
  "%j is unchanged",
  (text) => {
    expect(cellOf(text)).toBe(text);
  },
);

test("a string that contains any common delimiter is quoted, and numbers follow the delimiter's locale", () => {
  expect(csvText([["a;=1", "b\t=1", -1.5]], ",")).toBe('\uFEFF"a;=1","b\t=1",-1.5\r\n');
  expect(csvText([["a,=1", 2]], ";")).toBe('\uFEFF"a,=1";2\r\n');
  expect(parse(csvText([[1.5]], ";"), { bom: true, delimiter: ";" })).toEqual([["1,5"]]);
});

test("the delimiter is a semicolon in locales whose Excel expects one", () => {
  for (const locale of ["de-DE", "fr", "pt-BR", "de-CH"]) expect(csvDelimiter(locale), locale).toBe(";");
  for (const locale of ["en-US", "en-GB", "ja", "zh-CN"]) expect(csvDelimiter(locale), locale).toBe(",");
});
