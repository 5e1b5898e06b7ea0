import { expect, it } from "@effect/vitest"
import { Deadlines } from "../../../src/internal/time/Deadlines.ts"
import type { Lane } from "../../../src/replicated/client/calls.ts"
import { type Expiring, InFlightLimiter } from "../../../src/replicated/client/PendingRequest.ts"
import { SpareLanes } from "../../../src/replicated/client/SpareLanes.ts"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"

/** Lanes whose requests end only when the test says so. No deadline ever comes. */
const makeClient = () => {
  const deadlines = new Deadlines<Expiring>(1000, { after: () => () => {}, nowMs: () => 0 }, () => {})
  const makeLane = () => ({ limiter: new InFlightLimiter(deadlines) }) as Lane
  const timers: Array<() => void> = []
  const [usual, spares] = [makeLane(), new SpareLanes(makeLane, (_, then) => (timers.push(then), () => {}))]
  const running: Array<ReturnType<typeof send>> = []
  const send = (key: string) => {
    const request = {
      key,
      length: 1,
      turn: undefined,
      begun: 0,
      isOver: false,
      lane: usual,
      get isWaiting() {
        return request.turn === undefined && !request.isOver
      },
      expire: () => {},
      begin: () => void (request.begun++, running.push(request)),
      moveTo: (lane: Lane) => {
        request.lane.limiter.leave(request)
        request.lane = lane
        lane.limiter.enter(request)
      },
      end: (wasAnswered: boolean) => {
        if (request.isOver) return
        request.isOver = true
        request.lane.limiter.leave(request)
        request.lane.onLeave?.(wasAnswered)
      },
    }
    request.lane = spares.choose(usual, { service: "S", procedure: "P", payload: { key, payload: null } }, request)
    request.lane.limiter.enter(request)
    return request
  }
  const passTime = () => timers.splice(0).forEach((then) => then())
  return { send, passTime, running, spares }
}

it("after ten crowds that get no answers, a later request still begins at once", () => {
  const { passTime, send } = makeClient()
  for (let crowd = 0; crowd < 10; crowd++) {
    for (let n = 0; n < 1500; n++) send(`${crowd} ${n}`)
    passTime()
  }
  expect(send("later").begun).toBe(1)
})

it("a request that finds the spare lanes full takes the next free place there, before the crowds", () => {
  const { passTime, running, send } = makeClient()
  for (let crowd = 0; crowd < 30; crowd++) {
    for (let n = 0; n < 300; n++) send(`${crowd} ${n}`)
    passTime()
  }
  const later = send("later")
  expect(later.begun).toBe(0)
  running[1024]!.end(true)
  expect(later.begun).toBe(1)
})

it.each([1, 2, 3, 4, 5])("each request that is not given up begins once, and nothing is kept (seed %i)", (seed) => {
  const random = new SeededRandom()
  random.reseed(seed, 0)
  const draw = (bound: number) => Math.floor(random.nextDouble() * bound)
  const { passTime, running, send, spares } = makeClient()
  const all = []
  for (let step = 0; step < 12_000; step++) {
    const kind = draw(200)
    if (kind === 0) passTime()
    else if (kind < 10) all[draw(all.length)]?.end(false)
    else if (kind < 50) running.splice(draw(running.length), 1)[0]?.end(true)
    else all.push(send(`${draw(2) === 0 ? draw(5) : draw(5000)}`))
  }
  const wanted = all.filter(({ isOver }) => !isOver)
  while (running.length > 0) running.pop()?.end(true)
  expect(new Set(wanted.map(({ begun }) => begun))).toEqual(new Set([1]))
  expect([spares["uses"].size, spares["crowds"].size]).toEqual([0, 0])
})
