// Seeds that once failed. Every run of the tests repeats them, the gate too. A failed test names the list for its seed.
// A change of the code moves a seed's history, so also give the fault that the seed found a test of its own.

/** By simulation. */
export const FAILED_SEEDS = {
  attach: [],
  cluster: [],
  feeds: [],
  lateRequests: [],
  owners: [],
  pool: [],
  postgresAsynchronous: [],
  postgresSynchronous: [],
  schedulePauses: [],
  schedules: [],
  spill: [],
  states: [],
  topicRestarts: [],
  topics: [],
} satisfies Record<string, number[]>;

/** By file of test/fuzz. */
export const FAILED_FUZZ_SEEDS: Readonly<Record<string, readonly number[]>> = {
  "passwords.test.ts": [1931565539],
};
