export function chance(probability: number): boolean {
  return Math.random() < probability;
}

/** A random item of a list that is not empty. */
export function pick<T>(items: readonly T[]): T {
  return items[Math.floor(Math.random() * items.length)] as T;
}
