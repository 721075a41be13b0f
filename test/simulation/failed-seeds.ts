// Seeds that once failed. Every run of the tests repeats them, CI too. A failed test names the list for its seed.
// A change of the code moves a seed's history, so also give the fault that the seed found a test of its own.

/** By simulation. */
export const FAILED_SEEDS = {
  activities: [],
  attach: [],
  bursts: [],
  calmChains: [],
  chainFloods: [],
  chainKills: [],
  chains: [114456764],
  cluster: [354869070, 354869098, 354869109, 114456885],
  erasedActors: [],
  erasure: [318885411, 809110910],
  feeds: [310148369, 318885433],
  lateRequests: [],
  moves: [576340920],
  owners: [],
  pool: [],
  postgresAsynchronous: [354868935, 354868939],
  postgresSynchronous: [],
  schedulePauses: [],
  scheduleRepetitions: [1640710143],
  schedules: [310148378],
  spill: [],
  ledgerOperators: [809110924, 712753008],
  ledgers: [],
  states: [1453970575, 1453970613, 2121499092, 712753241],
  troubledAlarms: [],
  topicHandOvers: [],
  topicRestarts: [114456792],
  topics: [],
  workerBacklogs: [],
  workerLedgers: [],
  workerRollouts: [87],
  workerSteps: [1640710248, 809111052, 2121499017, 2121499028, 114456816],
  workerTroubles: [],
} satisfies Record<string, number[]>;

/** By file of test/fuzz. */
export const FAILED_FUZZ_SEEDS: Readonly<Record<string, readonly number[]>> = {
  "cli-replies.test.ts": [106, 1939554424, 1928897522],
  "files.test.ts": [1640710123],
  "passwords.test.ts": [1931565539, 2036663623, 1118584150],
  "rows-cluster.test.ts": [1928897487],
  "rows-schedules.test.ts": [1640710182],
  "steps.test.ts": [146901588],
};
