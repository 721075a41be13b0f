import { random } from "../../kit/seeds.ts";

export function chance(probability: number): boolean {
  return random() < probability;
}

/** A random item of a list that is not empty. */
export function pick<T>(items: readonly T[]): T {
  return items[Math.floor(random() * items.length)] as T;
}
