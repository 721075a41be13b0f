import type { RunInfo, ScheduleInfo } from "../../api/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";
import { callOf } from "./client-keys.ts";
import { runFromWire, scheduleFromWire } from "./from-wire.ts";

/** Reads and changes the schedules of the whole cluster. The caller has checked the kinds of all arguments. */
export class ClientScheduleAdmin {
  constructor(
    private readonly client: HedgerowClient,
    /** Resolves when the nodes know the schedules that this client has declared. Its later calls then find them. */
    private readonly declared: () => Promise<void>,
  ) {}

  async list(options?: CallOptions): Promise<ScheduleInfo[]> {
    await this.declared();
    return (await this.client.schedules({}, callOf(options))).schedules.map(scheduleFromWire);
  }

  async runs(name: string, options?: CallOptions): Promise<RunInfo[]> {
    await this.declared();
    return (await this.client.scheduleRuns({ name }, callOf(options))).runs.map(runFromWire);
  }

  async runNow(name: string, options?: CallOptions): Promise<RunInfo> {
    await this.declared();
    const { run } = await this.client.runSchedule({ name }, callOf(options));
    if (run !== undefined) return runFromWire(run);
    throw new HedgerowError("outcome_unknown", "the response has no run: check the address");
  }

  async changePause(
    method: "pauseSchedule" | "resumeSchedule",
    name: string,
    options?: CallOptions,
  ): Promise<ScheduleInfo> {
    await this.declared();
    const { schedule } = await this.client[method]({ name }, callOf(options));
    if (schedule !== undefined) return scheduleFromWire(schedule);
    throw new HedgerowError("outcome_unknown", "the response has no schedule: check the address");
  }

  async delete(name: string, options?: CallOptions): Promise<void> {
    await this.client.deleteSchedule({ name }, callOf(options));
  }
}
