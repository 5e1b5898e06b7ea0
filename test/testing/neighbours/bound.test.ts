import { describe, expect, it } from "@effect/vitest"
import { problemWith, type Trouble } from "../../../src/testing/builtin/neighbours/bound.ts"
import { flat } from "../../../src/testing/builtin/neighbours/Ledger.ts"
import { noToll, type Toll } from "../../../src/testing/builtin/neighbours/Neighbour.ts"
import type { Piece } from "../../../src/testing/builtin/neighbours/residents.ts"

const pieceOf = (kind: Piece["kind"], atMs = 2000): Piece => ({
  id: kind,
  kind,
  atMs,
  from: flat("ann"),
  to: "bob",
  afterMs: 0,
})

const troubleOf = (toll: Partial<Toll>, crashes: Trouble["crashes"] = []): Trouble => ({
  toll: { ...noToll, ...toll },
  beganMs: 1000,
  crashes,
})

const twin = { _tag: "Done", tookMs: 10 } as const

describe("Healthy work may end later than in the twin by", () => {
  it.each(
    [
      ["one run and 100 ms, for a call", pieceOf("call"), troubleOf({ runMs: 300 }), 400],
      ["twice that, for a message", pieceOf("message"), troubleOf({ runMs: 300 }), 800],
      ["an election too, if the run may depose the leader", pieceOf("call"), troubleOf({ runMs: 400 }), 2500],
      ["the limit of an endless run that it meets", pieceOf("call"), troubleOf({ onceMs: 5000 }), 7850],
      ["only 100 ms, once that run is over", pieceOf("call", 20_000), troubleOf({ onceMs: 5000 }), 100],
      [
        "a restart and an election, if a process ends",
        pieceOf("call"),
        troubleOf({}, [{ atMs: 1500, downMs: 1000 }]),
        3100,
      ],
      ["one job of the neighbour, for a job", pieceOf("job"), troubleOf({ jobMs: 2000 }), 2600],
    ] as const,
  )("%s", (_, piece, trouble, allowedMs) => {
    const after = (lateMs: number) => problemWith(piece, { _tag: "Done", tookMs: twin.tookMs + lateMs }, twin, trouble)
    expect(after(allowedMs)).toBeUndefined()
    expect(after(allowedMs + 1)).toContain(`which may add ${allowedMs} ms`)
  })
})

it("healthy work must neither fail nor stay open", () => {
  const ending = (outcome: Parameters<typeof problemWith>[1]) =>
    problemWith(pieceOf("timer"), outcome, twin, troubleOf({}))
  expect(ending({ _tag: "Failed", why: "no room" })).toContain("failed beside the neighbour: no room")
  expect(ending(undefined)).toContain("never ended")
})
