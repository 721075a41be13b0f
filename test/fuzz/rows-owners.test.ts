import { expect } from "bun:test";
import { decodeParticipant, encodeParticipant } from "../../src/owners/participants.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

test("any data of a session names a node, or none", async () => {
  const participant = {
    address: "10.0.0.1:8080",
    endpoint: "10.0.0.1:80",
    incarnation: 7,
    missing: ["10.0.0.2:8080"],
  };
  const info = encodeParticipant(participant);
  expect(decodeParticipant(info)).toEqual(participant);
  await rounds(2_000, (prng) => {
    const decoded = decodeParticipant(prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, info));
    if (decoded === null) return;
    const { address, endpoint, incarnation, missing } = decoded;
    const texts = [address, endpoint ?? "", ...missing];
    expect(texts.every((text) => typeof text === "string")).toBe(true);
    expect(Number.isSafeInteger(incarnation)).toBe(true);
  });
});
