/** `npm run tables:capacity`: prints what a table admits under each load, and fails if any is off by more than 5%. */

import { LOADS, measure } from "./capacity-load.ts";

const TRIAL = { rate: 100, burstSeconds: 300, seconds: 600 };
const DEVIATION_MAX = 0.05;

const print = (name: string, ...cells: (string | number)[]): void =>
  void process.stdout.write(name.padEnd(40) + cells.map((cell) => String(cell).padStart(11)).join("") + "\n");

print(`Five nodes, ${TRIAL.rate} units a second, ${TRIAL.burstSeconds} s of burst, ${TRIAL.seconds} simulated s`);
print("load", "replicas", "offered", "expected", "admitted", "deviation");
for (const [name, load] of Object.entries(LOADS)) {
  const { replicas, offered, expected, admitted, deviation } = measure(load, TRIAL);
  print(name, replicas, offered, expected, admitted, `${(100 * deviation).toFixed(2)}%`);
  if (Math.abs(deviation) > DEVIATION_MAX) process.exitCode = 1;
}
