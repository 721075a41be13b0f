/** Shrinks the size of a large cluster for a small machine: with TEST_SCALE=0.3, 30 nodes become 9. */
export function scaled(count: number): number {
  return Math.round(count * Number(process.env.TEST_SCALE ?? 1));
}
