import { readFileSync, writeFileSync } from "node:fs";

/** Measures how far a process's resident memory rises above its present size. The kernel records the peak. */
export class MemoryPeak {
  readonly #beforeMb: number;

  constructor(private readonly process: { readonly pid: number }) {
    writeFileSync(`/proc/${process.pid}/clear_refs`, "5"); // resets the peak
    this.#beforeMb = this.#readMb("VmRSS");
  }

  get growthMb(): number {
    return Math.ceil(this.#readMb("VmHWM") - this.#beforeMb);
  }

  #readMb(field: string): number {
    const status = readFileSync(`/proc/${this.process.pid}/status`, "utf8");
    return (Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status)?.[1]) * 1024) / 1e6;
  }
}
