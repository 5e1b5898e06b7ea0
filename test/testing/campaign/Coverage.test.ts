import { expect, it } from "@effect/vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Coverage } from "../../../src/testing/campaign/mod.ts"
import { named, verdict } from "./fixture.ts"

const [seen, unseen] = ["a leader that is deposed", "a snapshot that is torn"]
const node = NodeId.make("a")
const pause = { atMs: 1, forMs: 2, fault: { _tag: "Pause", node } } as const

const coverage = [{ [seen]: 3, [unseen]: 0 }, { [seen]: 0, [unseen]: 0 }]
  .map((situations) => verdict({ situations, schedule: { faulty: [], strikes: [pause, pause] } }))
  .reduce(Coverage.add, Coverage.none(named("one", [seen, unseen])))

it("Coverage: counts how often each situation was reached, on how many days, and which faults struck", () => {
  expect(coverage).toEqual({
    subject: "one",
    days: 2,
    situations: { [seen]: { times: 3, days: 1 }, [unseen]: { times: 0, days: 0 } },
    faults: { Pause: { times: 4, days: 2 } },
  })
})

it("Coverage: names the declared situations that were never reached", () => {
  expect(Coverage.missed(coverage)).toEqual([unseen])
  expect(Coverage.format(coverage)).toBe([
    "one: 2 days",
    "  a leader that is deposed: 3 times, on 1 day",
    "  NEVER  a snapshot that is torn",
    "  1 of the declared situations was never reached",
    "  faults: Pause 4",
  ].join("\n"))
})

it("Coverage: for a service's author, the situations of the cluster take two lines", () => {
  const situations = {
    [unseen]: 0,
    "a change of protocol": 2,
    "a leader that hands over": 0,
    "a leader that was removed": 0,
  }
  const day = verdict({ situations, judged: { "the amount of traffic between the nodes": 0 } })
  expect(Coverage.formatForService(Coverage.add(Coverage.none(named("one", [])), day)).split("\n")).toEqual([
    "one: 1 day",
    "  the cluster reached: a change of protocol",
    "  the cluster did not reach: a leader that hands over; a leader that was removed",
    "  NEVER  a snapshot that is torn",
    "  1 of the declared situations was never reached",
    "  faults: none",
    "  NOT JUDGED  the amount of traffic between the nodes, because a liar may send any amount",
  ])
})

it("a subject without a day takes one line", () => {
  expect(Coverage.format(Coverage.none(named("one", ["a crash"])))).toBe("one: 0 days")
})
