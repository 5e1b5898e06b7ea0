/** The names by which `synod simulate` knows a service. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { nameOn, subjectName, Subjects } from "../../src/cli/subjects.ts"

it.effect.each(
  [
    ["KeyValue", undefined, "key-value"],
    ["KeyValue", "raft", "key-value-raft"],
    ["Election", undefined, "election"],
    ["key-value", undefined, "key-value"],
    ["Nothing", undefined, "Nothing"],
  ] as const,
)(
  "--service %s, on %s, means %s",
  ([service, protocol, subject]) =>
    Effect.map(Subjects, (all) => expect(subjectName(nameOn(service, protocol), all)).toBe(subject)),
)
