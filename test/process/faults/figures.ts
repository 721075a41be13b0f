/** Sums the figures of a test, to print them at its end. */
export class Figures {
  readonly #sums = new Map<string, number>();

  add(figures: Readonly<Record<string, number>>): void {
    for (const [what, count] of Object.entries(figures)) {
      this.#sums.set(what, (this.#sums.get(what) ?? 0) + count);
    }
  }

  /** Keeps the greatest value. */
  worst(what: string, value: number): void {
    this.#sums.set(what, Math.max(this.#sums.get(what) ?? 0, Math.round(value)));
  }

  sum(what: string): number {
    return this.#sums.get(what) ?? 0;
  }

  print(name: string): void {
    const counts = [...this.#sums].map(([what, count]) => `${count} ${what}`);
    console.log(`${name}: ${counts.join(", ")}`);
  }
}
