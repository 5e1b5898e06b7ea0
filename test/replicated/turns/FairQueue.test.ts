import { expect, it } from "@effect/vitest"
import { SeededRandom } from "../../../src/replicated/machine/run/EntryContext.ts"
import { FairQueue } from "../../../src/replicated/replica/turns/FairQueue.ts"

interface Item {
  procedure: string
  ms: number
  id?: number
}

const make = () => new FairQueue<Item>({ procedureOf: ({ procedure }) => procedure, costOf: ({ ms }) => ms })

const take = (queue: FairQueue<Item>) => {
  const lane = queue.peek()
  return lane && { lane: lane.name, ...queue.shift(lane) }
}

const drawing = (seed: number) => {
  const random = new SeededRandom()
  random.reseed(seed, 0)
  return (bound: number) => Math.floor(random.nextDouble() * bound)
}

const seeds = [...Array(20).keys()]

it("it can be cleared and used again after a stop has left its tree half changed", () => {
  const queue = make()
  for (let id = 0; id < 100; id++) queue.push(`lane ${id}`, { procedure: "P", ms: 1, id })
  Reflect.get(queue.peek()!.place!.procedure.places, "_root").children[1] = undefined
  expect(queue.clear()).toHaveLength(100)
  queue.push("again", { procedure: "P", ms: 1, id: 7 })
  expect([take(queue)?.id, take(queue)]).toEqual([7, undefined])
})

it("with items that cost nothing, it is a plain queue", () => {
  for (const seed of seeds) {
    const [draw, queue, plain] = [drawing(seed), make(), new Array<Item & { lane: string }>()]
    for (let id = 0; id < 300; id++) {
      const [lane, item] = [`lane ${draw(5)}`, { procedure: `procedure ${draw(3)}`, ms: 0, id }]
      const step = draw(5)
      if (step < 2) {
        queue.push(lane, item)
        plain.push({ lane, ...item })
      } else if (step === 2) {
        queue.unshift(lane, item)
        plain.unshift({ lane, ...item })
      } else expect(take(queue), `seed ${seed}`).toEqual(plain.shift())
    }
    expect(queue.size).toBe(plain.length)
    expect(queue.clear().map(({ id }) => id)).toEqual(plain.map(({ id }) => id))
  }
})

it("whatever items cost and whichever lanes are suspended, each leaves once, and in the order of its lane", () => {
  for (const seed of seeds) {
    const [draw, queue] = [drawing(seed), make()]
    const waiting = new Map(["a", "b", "c", "d"].map((name) => [name, new Array<number>()]))
    const suspended = new Set<string>()
    for (let id = 0; id < 400; id++) {
      const name = "abcd"[draw(4)]!
      const [step, lane] = [draw(8), queue.laneOf(name)]
      if (step < 3) {
        queue.push(name, { procedure: `procedure ${draw(2)}`, ms: draw(50), id })
        waiting.get(name)!.push(id)
      } else if (step === 3 && lane && suspended.delete(name)) queue.resume(lane)
      else if (step === 3 && lane && suspended.add(name)) queue.suspend(lane)
      else {
        const taken = take(queue)
        const ready = [...waiting].filter(([name, ids]) => ids.length > 0 && !suspended.has(name))
        if (taken === undefined) expect(ready, `seed ${seed}`).toEqual([])
        else expect(taken.id, `seed ${seed}`).toBe(new Map(ready).get(taken.lane)?.shift())
      }
    }
  }
})

it.each(["lanes", "procedures"])("%s that always have work get the same time, to within two items", (level) => {
  for (const seed of seeds) {
    const [draw, queue] = [drawing(seed), make()]
    const costs = new Map(["a", "b", "c"].map((name) => [name, 1 + draw(20)]))
    const push = (name: string) => queue.push(name, { procedure: level === "lanes" ? "" : name, ms: costs.get(name)! })
    const used = { a: 0, b: 0, c: 0 } as Record<string, number>
    for (const name of costs.keys()) push(name)
    // Each lane is empty for a moment after each turn, as that of a client which waits for its answers.
    for (let turn = 0; turn < 1000; turn++) {
      const { lane, ms } = take(queue)!
      used[lane]! += ms
      push(lane)
    }
    expect(Math.max(...Object.values(used)) - Math.min(...Object.values(used)), `seed ${seed}`).toBeLessThanOrEqual(40)
  }
})

it("a quick item passes a crowd whose cost became known after it had arrived", () => {
  const queue = make()
  const crowd = Array.from({ length: 200 }, () => ({ procedure: "", ms: 0 }))
  crowd.forEach((item, at) => queue.push(`crowd ${at}`, item))
  take(queue)
  for (const item of crowd) item.ms = 5
  queue.push("quick", { procedure: "", ms: 0.1 })
  expect(take(queue)?.lane).toBe("quick")
})

it.each([1, 5])("a long item waits for its own cost, however many lanes keep %i procedures busy", (procedures) => {
  const queue = make()
  const push = (lane: string) =>
    queue.push(
      lane,
      lane === "long" ? { procedure: "0", ms: 3000 } : { procedure: `${Number(lane) % procedures}`, ms: 30 },
    )
  for (const lane of [...Array(20).keys(), "long"]) push(String(lane))
  const taken = Array.from({ length: 1000 }, () => {
    const { lane } = take(queue)!
    push(lane)
    return lane === "long" ? "L" : "s"
  })
  const between = taken.join("").split("L").slice(1, -1).map(({ length }) => length)
  expect(between.length).toBeGreaterThan(5)
  for (const count of between) expect(Math.abs(count - 100)).toBeLessThanOrEqual(procedures)
})
