/**
 * Timeout of each simulation and fuzz test. They end after steps and simulated time, so no load should reach this limit.
 * It only ends a test that awaits a promise for ever.
 */
export const STEPPED_TEST_TIMEOUT_MS = 3_600_000;
