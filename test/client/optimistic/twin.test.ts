/**
 * The model of optimistic updates against its plain twin, on drawn histories. Each query lists the calls that have written to
 * it. So the twin can see which calls an answer includes, and simply appends the others.
 */
import { Effect, Random } from "effect"
import { expect, it } from "vitest"
import { Calls } from "../../../src/client/optimistic/Calls.ts"
import { Display } from "../../../src/client/optimistic/Display.ts"
import { EventHeap } from "../../../src/internal/time/EventHeap.ts"
import { blocks, range, replay } from "../../support/seeds.ts"

const queries = ["a", "b", "c", "d"]

/** The calls that a query lists at some length of the log, and those that updates have appended. */
interface Answer {
  readonly moment: number
  readonly stored: ReadonlyArray<number>
  readonly appended: ReadonlyArray<number>
}

interface Write {
  readonly id: number
  readonly queries: ReadonlyArray<string>
  readonly isOptimistic: boolean
  state: "pending" | "failed" | "ended"
}

/** A cluster and a page in virtual time. The query "d" is in a partition that may be down for a while. */
class World {
  nowMs = 0
  isDown = false
  readonly faults: Array<string> = []
  readonly writes: Array<Write> = []
  readonly shown = new Map<string, Answer & { readonly isOptimistic: boolean }>()
  private readonly log: Array<Write> = []
  private readonly unmounts = new Map<string, () => void>()
  private readonly whenUp: Array<() => void> = []
  private readonly heap = new EventHeap()
  private readonly below: (end: number) => number
  private readonly hasOutage: boolean

  constructor(below: World["below"], hasOutage: boolean) {
    this.below = below
    this.hasOutage = hasOutage
  }

  readonly after = (delayMs: number, then: () => void) => {
    const event = this.heap.add(this.nowMs + delayMs, then)
    return () => this.heap.cancel(event)
  }

  private readonly display = new Display<string, Answer>({
    show: (changes) => {
      for (const { answer, isOptimistic, query } of changes) {
        this.check(answer.moment >= (this.shown.get(query)?.moment ?? 0), `${query} has gone back`)
        this.shown.set(query, { ...answer, isOptimistic })
      }
      this.compare()
    },
    report: (error) => this.faults.push(String(error)),
  })

  private readonly calls = new Calls(this.display, {
    after: this.after,
    whenCurrent: (awaited, then) => {
      let isWanted = true
      this.reach([...awaited], () => {
        this.round()
        if (isWanted) then()
      })
      return () => isWanted = false
    },
  })

  async run(untilMs = Number.MAX_VALUE): Promise<void> {
    while (this.heap.nextTime() <= untilMs) {
      this.nowMs = this.heap.nextTime()
      this.heap.take()()
      await null
    }
  }

  toggle(query: string): void {
    const unmount = this.unmounts.get(query)
    unmount?.()
    this.shown.delete(query)
    if (!this.unmounts.delete(query)) this.unmounts.set(query, this.display.mount(query))
    this.reach([], () => this.round())
  }

  restart(): void {
    this.isDown = false
    for (const then of this.whenUp.splice(0)) this.after(this.below(30), then)
    this.reach([], () => this.round())
  }

  /** A write of another user. */
  store(write: Write): void {
    this.log.push(write)
    this.reach([], () => this.round())
  }

  call(write: Write, isRefused: boolean): void {
    const apply = (answer: Answer) => ({ ...answer, appended: [...answer.appended, write.id] })
    this.writes.push(write)
    const call = this.calls.begin(
      write.isOptimistic ? write.queries.map((query) => ({ query, apply })) : [],
      () => false,
    )
    const answer = () => {
      if (!isRefused) return call.succeed(() => this.end(write))
      write.state = "failed"
      call.fail()
      this.compare()
    }
    this.compare()
    call.whenDue(() =>
      this.reach(write.queries, () => {
        if (!isRefused) this.store(write)
        this.reach([], answer)
      })
    )
  }

  stored(query: string, moment = this.log.length): ReadonlyArray<number> {
    return this.log.slice(0, moment).filter(({ queries }) => queries.includes(query)).map(({ id }) => id)
  }

  /** Calls back after a delay, and not while one of these queries is down. */
  private reach(needed: ReadonlyArray<string>, then: () => void): void {
    const arrive = () => this.isDown && needed.includes("d") ? this.whenUp.push(arrive) : then()
    this.after(this.below(30), arrive)
  }

  private round(): void {
    for (const query of this.unmounts.keys()) {
      if (this.isDown && query === "d") continue
      this.display.answer(query, { moment: this.log.length, stored: this.stored(query), appended: [] })
    }
  }

  private end(write: Write): void {
    write.state = "ended"
    if (this.hasOutage) return
    for (const [query, { stored }] of this.shown) {
      this.check(stored.includes(write.id) === write.queries.includes(query), `${query} lacks call ${write.id}`)
    }
  }

  /** The twin. */
  private compare(): void {
    for (const [query, { appended, isOptimistic, stored }] of this.shown) {
      const missing = this.writes
        .filter((write) => write.isOptimistic && write.state !== "failed" && write.queries.includes(query))
        .map(({ id }) => id)
        .filter((id) => !stored.includes(id))
      this.check(`${appended}` === `${missing}`, `${query} appends [${appended}] to [${stored}], not [${missing}]`)
      this.check(isOptimistic === missing.length > 0, `${query} is marked wrongly`)
    }
    const moments = new Set(this.shown.values().map(({ moment }) => moment))
    this.check(this.hasOutage || moments.size <= 1, "the queries show several moments")
  }

  private check(holds: boolean, fault: string): void {
    if (!holds) this.faults.push(`at ${this.nowMs} ms, ${fault}`)
  }
}

/** Clicks, writes of others, and queries that come and go, for about two seconds. */
const drawn = (seed: number, hasOutage: boolean): World => {
  const random = Effect.runSync(Random.withSeed(Random.Random, seed))
  const below = (end: number) => Math.floor(random.nextDoubleUnsafe() * end)
  const one = () => queries[below(queries.length)]!
  const world = new World(below, hasOutage)
  for (const query of queries) world.toggle(query)
  for (let id = 0; id < 30; id++) {
    const touched = [...new Set(below(4) === 0 ? [one(), one()] : [one()])]
    const write: Write = { id, queries: touched, isOptimistic: below(4) > 0, state: "pending" }
    const act = [
      () => world.store(write),
      () => world.toggle(one()),
      () => world.call(write, true),
    ][below(8)] ?? (() => world.call(write, false))
    world.after(below(2000), act)
  }
  if (hasOutage) world.after(below(2000), () => world.isDown = true)
  return world
}

const expectSettled = (world: World, seed: number) => {
  const again = replay("test/client/optimistic/twin.test.ts", seed)
  expect(world.faults, again).toEqual([])
  expect(world.writes.filter(({ state }) => state === "pending"), again).toEqual([])
  for (const [query, shown] of world.shown) {
    expect(shown, again).toMatchObject({ stored: world.stored(query), appended: [] })
  }
}

for (const seeds of blocks(1, 150)) {
  it(`a page shows each call once, and one moment, for seeds ${range(seeds)}`, async () => {
    for (const seed of seeds) {
      const world = drawn(seed, false)
      await world.run()
      expectSettled(world, seed)
    }
  })

  it(`a partition that is down holds up only its own queries and calls, for seeds ${range(seeds)}`, async () => {
    for (const seed of seeds) {
      const world = drawn(seed, true)
      await world.run(60_000)
      // An optimistic call also waits for earlier ones that share a query with it.
      const blocked = new Set(["d"])
      for (const { isOptimistic, queries, state } of world.writes) {
        if (state !== "pending") continue
        expect(queries.some((query) => blocked.has(query)), `seed ${seed}`).toBe(true)
        if (isOptimistic) queries.forEach((query) => blocked.add(query))
      }
      for (const [query, { stored }] of world.shown) {
        if (!blocked.has(query)) expect(stored, `seed ${seed}`).toEqual(world.stored(query))
      }
      world.restart()
      await world.run()
      expectSettled(world, seed)
    }
  })
}
