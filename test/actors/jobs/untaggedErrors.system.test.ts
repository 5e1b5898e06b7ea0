/** Synod's own errors have a `message` too. That must not make them a job's declared error. */
import { expect } from "@effect/vitest"
import { Effect, Result, Schedule, Schema } from "effect"
import { type Actor, Job, JobFailed } from "@synod/synod"
import { mencius } from "@synod/synod/variants"
import { Inbox, inbox, inCluster, room, run, textsOf } from "../fixture.ts"

const acts = { dies: Effect.die("a bug"), hangs: Effect.never }

const programOf = <E>(error: Schema.Codec<E, unknown>, declared: E) => {
  const job = Job.make("Charge", {
    payload: Schema.Literals(["declines", "dies", "hangs"]),
    error,
    retry: Schedule.recurs(1),
    timeout: "1 second",
    run: (how) => how === "declines" ? Effect.fail(declared) : acts[how],
  })
  const Charge = ({ payload, result }: Actor.JobResult<string, void, E>) => {
    const failure = Result.merge(result)
    return Inbox.send("ann").Put({ text: `${payload}: ${failure instanceof JobFailed ? "JobFailed" : "declared"}` })
  }
  const outcomes = Effect.gen(function* () {
    yield* run(() =>
      Effect.forEach(["declines", "dies", "hangs"] as const, (how) => job.enqueue(how), { discard: true })
    )
    return (yield* Effect.delay(textsOf("ann"), "5 seconds")).toSorted()
  })
  return { outcomes, services: [room([job], { onResult: { Charge } }), inbox()] }
}

class Declined extends Schema.Error<Declined>("Declined")({ message: Schema.String }) {}

const programs = {
  "a class": programOf(Declined, new Declined({ message: "no" })),
  "a struct": programOf(Schema.Struct({ message: Schema.String }), { message: "no" }),
  "an error with the same tag": programOf(
    Schema.TaggedStruct("JobFailed", { message: Schema.String, code: Schema.Int }),
    { _tag: "JobFailed", message: "no", code: 1 },
  ),
}

for (const [name, { outcomes, services }] of Object.entries(programs)) {
  inCluster(`neither a defect nor a timeout passes for ${name}`, function* () {
    expect(yield* outcomes).toEqual(["declines: declared", "dies: JobFailed", "hangs: JobFailed"])
  }, { services })
}

inCluster("where old calls run again, a result keeps its first meaning", function* () {
  expect(yield* programs["a class"].outcomes).toContain("dies: declared")
}, { services: programs["a class"].services, protocols: [mencius], protocol: "mencius" })
