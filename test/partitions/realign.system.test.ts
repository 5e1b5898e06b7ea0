/** The repair of a channel, for every pair of moments that its two ends may be restored to. */
import { Schema } from "effect"
import { expect, it } from "vitest"
import * as Channels from "../../src/actors/Channels.ts"
import { type Entry, Outbox } from "../../src/actors/Outbox.ts"
import { knobs } from "../../src/internal/knobs.ts"
import * as Table from "../../src/model/Table.ts"
import { faultsOf } from "../../src/partitions/operator/resume.ts"

const [channel, all] = [{ source: 1, target: 200 }, { from: 0, to: 256 }]

const empty: Channels.Channels = Schema.decodeUnknownSync(Schema.Struct({ ...Channels.tables, outbox: Outbox }))(
  { letters: [], sent: [], received: [], outbox: [] },
)

const now = { nowMs: 0, dateMs: 0, isReplayed: false }

/** A message with a capital letter has three pieces. */
const post = (channels: Channels.Channels, procedure: string, times = 1) => {
  const payload = '{"a'.repeat(/[A-Z]/.test(procedure) ? times * knobs.maxLetterLength / 2 : 1)
  const entry: Entry = {
    actor: "1",
    kind: "message",
    lane: "",
    number: 0,
    service: "S",
    procedure,
    payload,
    hops: 0,
    dueMs: 0,
    dateMs: null,
  }
  return Channels.post(channels, channel, entry, now)
}

const deliver = (sender: Channels.Channels, receiver: Channels.Channels, count = Infinity) =>
  Channels.accept(
    { type: "Room", expects: () => true },
    receiver,
    [...Table.range(sender.letters, {})].slice(0, count),
    all,
    now,
  )[0]

it("every message that is still whole arrives once, and so does the next one", () => {
  const messages = [{ name: "A", from: 0, to: 3 }, { name: "b", from: 3, to: 4 }, { name: "C", from: 4, to: 7 }]
  const upTo = (sent: number) =>
    messages.filter(({ to }) => to <= sent).reduce((all, { name }) => post(all, name), empty)
  for (let received = 0; received <= 7; received++) {
    const receiver = deliver(upTo(7), empty, received)
    for (const sent of [0, 3, 4, 7]) {
      for (let dropped = 0; dropped <= sent; dropped++) {
        const sender = Channels.drop(upTo(sent), [{ ...channel, number: dropped }])
        const faults = faultsOf(
          Channels.counters(sender, all, all).sent,
          Channels.counters(receiver, all, all).received,
        )
        expect(faults.length).toBe(dropped <= received && received <= sent ? 0 : 1)
        const { outbox } = deliver(post(sender, "z"), Channels.realign(receiver, faults))
        const whole = messages.filter(({ from, to }) =>
          to <= received || (to <= sent && dropped <= Math.max(from, received))
        )
        expect(Array.from(Table.range(outbox, {}), ({ procedure }) => procedure), `${[dropped, received, sent]}`)
          .toEqual([...whole.map(({ name }) => name), "z"])
      }
    }
  }
})

it("a very long message arrives whole, no row grows with it, and a repair drops its pieces", () => {
  const sender = post(empty, "A", 10)
  const half = deliver(sender, empty, 19)
  expect([...half.received][0]?.partial.length).toBeLessThan(8 * knobs.maxLetterLength)
  expect([...Channels.messagesIn(half)]).toEqual([])
  const whole = deliver(sender, half)
  expect([...whole.outbox].map(({ payload }) => payload === '{"a'.repeat(5 * knobs.maxLetterLength))).toEqual([true])
  const repaired = Channels.realign(half, [{ ...channel, was: 19, number: 0 }])
  expect([whole, repaired].map(({ letters }) => Table.size(letters))).toEqual([0, 0])
})

it("a piece that begins like a message is not taken for one", () => {
  const pieces = ['{"hops":0,"unknown":', '{"a":1}', "}"]
  const letters = pieces.map((text, at) => ({ ...channel, number: at + 1, text, isLast: at === 2 }))
  const sender = {
    ...empty,
    letters: Table.setMany(empty.letters, letters.slice(1)),
    sent: Table.set(empty.sent, { ...channel, number: 3 }),
  }
  expect(Channels.counters(sender, all, all).sent).toEqual([{ ...channel, number: 3, dropped: 1, broken: 2 }])
  expect([...Channels.messagesIn(post(sender, "z"))].map(({ procedure }) => procedure)).toEqual(["z"])
})
