/** How a node divides its work and memory among connections. */
import { expect, it } from "vitest"
import { EventHeap } from "../../../src/internal/time/EventHeap.ts"
import { type Flow, type Job, Scheduler } from "../../../src/replicated/server/Scheduler.ts"

const KiB = 1024
const MiB = KiB * KiB

/** A node whose clock the test advances by hand, and whose jobs run until the test finishes them. */
class Node {
  nowMs = 0
  readonly started: Array<string> = []
  private readonly timers = new EventHeap()
  readonly scheduler = new Scheduler(() => this.nowMs, (delayMs, callback) => {
    const event = this.timers.add(this.nowMs + delayMs, callback)
    return () => this.timers.cancel(event)
  })

  /** Submits a job. The part of its name before the space is its kind. */
  submit(flow: Flow, name: string, length = 100, owner = ""): Job {
    const job: Job = {
      kind: name.split(" ")[0] ?? "",
      length,
      owner: () => owner,
      start: () => this.started.push(name),
    }
    if (!this.scheduler.submit(flow, job)) this.started.push(`${name} refused`)
    return job
  }

  /** Teaches the scheduler how long the responses to these kinds of jobs are. */
  teach(lengths: { readonly [kind: string]: number }): void {
    const flow = this.scheduler.connect("teacher")
    for (const [kind, length] of Object.entries(lengths)) this.scheduler.finish(flow, this.submit(flow, kind), length)
    this.scheduler.disconnect(flow)
    this.pass(10_000)
    this.started.length = 0
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms
    for (let dueMs = this.timers.nextTime(); dueMs <= endMs; dueMs = this.timers.nextTime()) {
      this.nowMs = dueMs
      this.timers.take()()
    }
    this.nowMs = endMs
  }

  /** Takes the jobs that have started since the last call. */
  get news(): ReadonlyArray<string> {
    return this.started.splice(0)
  }
}

it("the node does not rest after a job that turns out to be small", () => {
  const node = new Node()
  const [one, other] = [node.scheduler.connect("a"), node.scheduler.connect("b")]
  const first = node.submit(one, "get 1")
  node.submit(other, "get 2")
  node.pass(40)
  expect(node.news).toEqual(["get 1"])
  node.scheduler.finish(one, first, 100)
  expect(node.news).toEqual(["get 2"])
})

it("the first job of an unknown kind overtakes large ones if it is likely to be small; the next ones wait for it", () => {
  const node = new Node()
  node.teach({ range: MiB })
  const flow = node.scheduler.connect("a")
  for (let n = 1; n <= 3; n++) node.submit(flow, `range ${n}`)
  const pings = [1, 2, 3].map((n): Job => ({
    kind: "ping",
    owner: () => "",
    length: 0,
    likelyLength: 0,
    start: () => node.started.push(`ping ${n}`),
  }))
  for (const ping of pings) node.scheduler.submit(flow, ping)
  expect(node.news).toEqual(["range 1", "ping 1"])
  if (pings[0] !== undefined) node.scheduler.finish(flow, pings[0], 10)
  node.scheduler.submit(flow, { kind: "ping", length: 0, owner: () => "", start: () => node.started.push("ping 4") })
  expect(node.news).toEqual(["ping 4"])
})

it("small jobs start at once, however many large ones wait", () => {
  const node = new Node()
  node.teach({ get: 100, range: MiB })
  const [heavy, light] = [node.scheduler.connect("a"), node.scheduler.connect("a")]
  for (let n = 1; n <= 3; n++) node.submit(heavy, `range ${n}`)
  node.submit(heavy, "get 1")
  node.submit(light, "get 2")
  expect(node.news).toEqual(["range 1", "get 1", "get 2"])
})

it("addresses take turns with large jobs, and so do the connections of each address", () => {
  const node = new Node()
  node.teach({ range: MiB })
  const flows = ["a", "a", "b"].map((address) => node.scheduler.connect(address))
  const jobs = flows.flatMap((flow, index) =>
    [1, 2].map((n) => ({ flow, name: `range ${index}.${n}`, job: node.submit(flow, `range ${index}.${n}`) }))
  )
  const order: Array<string> = []
  for (let [running] = node.news; running !== undefined; [running] = node.news) {
    order.push(running)
    const done = jobs.find(({ name }) => name === running)
    if (done !== undefined) node.scheduler.finish(done.flow, done.job, MiB)
    node.pass(1)
  }
  expect(order).toEqual(["range 0.1", "range 0.2", "range 2.1", "range 1.1", "range 2.2", "range 1.2"])
})

it("the node rests after a large job for as long as it took, if other connections are active", () => {
  const node = new Node()
  node.teach({ get: 100, range: MiB })
  const [heavy, light] = [node.scheduler.connect("a"), node.scheduler.connect("b")]
  const [first, second] = [node.submit(heavy, "range 1"), node.submit(heavy, "range 2")]
  node.submit(heavy, "range 3")
  node.pass(8)
  node.scheduler.finish(heavy, first, MiB)
  expect(node.news).toEqual(["range 1", "range 2"])
  node.submit(light, "get 1")
  node.pass(8)
  node.scheduler.finish(heavy, second, MiB)
  node.pass(7)
  expect(node.news).toEqual(["get 1"])
  node.pass(1)
  expect(node.news).toEqual(["range 3"])
})

it("a connection may run any number of small jobs while alone, and 64 while others are active", () => {
  const node = new Node()
  node.teach({ put: 100 })
  const [busy, light] = [node.scheduler.connect("a"), node.scheduler.connect("a")]
  const jobs = Array.from({ length: 1000 }, (_, n) => node.submit(busy, `put ${n}`))
  expect(node.news.length).toBe(1000)
  node.submit(light, "put")
  for (const job of jobs) {
    node.submit(busy, "put")
    node.scheduler.finish(busy, job, 100)
  }
  // One job of the other connection, and those that replace the last 64.
  expect(node.news.length).toBe(1 + 64)
  node.pass(1000)
  node.submit(busy, "put")
  expect(node.news.length).toBe(1000 - 64 + 1)
})

it("a small job that waits for locks gives up its place, and only once", () => {
  const node = new Node()
  node.teach({ put: 100 })
  const [busy, light] = [node.scheduler.connect("a"), node.scheduler.connect("a")]
  node.submit(light, "put")
  const first = node.submit(busy, "put 0")
  for (let n = 1; n < 100; n++) node.submit(busy, `put ${n}`)
  expect(node.news.at(-1)).toBe("put 63")
  node.scheduler.park(busy, first)
  expect(node.news).toEqual(["put 64"])
  node.scheduler.park(busy, first)
  node.scheduler.finish(busy, first, 100)
  expect(node.news).toEqual([])
})

it("jobs of an unknown kind run a few at a time until one is finished", () => {
  const node = new Node()
  const flow = node.scheduler.connect("a")
  const [first] = Array.from({ length: 100 }, (_, n) => node.submit(flow, `put ${n}`))
  expect(node.news).toEqual(["put 0"])
  if (first !== undefined) node.scheduler.finish(flow, first, 100)
  expect(node.news.length).toBe(99)
})

it("a large job that waits for something else does not hold up the others", () => {
  const node = new Node()
  node.teach({ range: MiB })
  const [stuck, other] = [node.scheduler.connect("a"), node.scheduler.connect("b")]
  for (let n = 1; n <= 2; n++) node.submit(stuck, `range ${n}`)
  const last = node.submit(other, "range 3")
  node.pass(49)
  expect(node.news).toEqual(["range 1"])
  node.pass(51)
  expect(node.news).toEqual(["range 2", "range 3"])
  node.scheduler.finish(other, last, MiB)
})

it("a connection that does not read starts no large job, while others still do", () => {
  const node = new Node()
  node.teach({ range: MiB })
  const [mute, other] = [node.scheduler.connect("a"), node.scheduler.connect("a")]
  const first = node.submit(mute, "range 1")
  node.submit(mute, "range 2")
  node.scheduler.setUnread(mute, MiB)
  node.scheduler.finish(mute, first, MiB)
  node.submit(other, "range 3")
  node.pass(100)
  expect(node.news).toEqual(["range 1", "range 3"])
  node.scheduler.setUnread(mute, 0)
  node.scheduler.disconnect(other)
  node.pass(100)
  expect(node.news).toEqual(["range 2"])
})

it("no connection and no address can take all the memory", () => {
  const node = new Node()
  node.teach({ put: 100 })
  const refusedAfter = (flow: Flow) => {
    let count = 0
    while (node.scheduler.submit(flow, { kind: "put", length: MiB, owner: () => "", start: () => {} })) count++
    return count
  }
  const greedy = node.scheduler.connect("a")
  expect(refusedAfter(greedy)).toBe(32)
  // A connection may always submit one job.
  for (let n = 0; n < 10; n++) expect(refusedAfter(node.scheduler.connect("a"))).toBe(1)
  expect(refusedAfter(node.scheduler.connect("b"))).toBeGreaterThan(8)
  node.scheduler.disconnect(greedy)
  expect(refusedAfter(node.scheduler.connect("c"))).toBeGreaterThan(16)
})

it("jobs that finish as soon as they start do not use up the stack", () => {
  const node = new Node()
  node.teach({ get: 100, range: 20 * KiB })
  const flow = node.scheduler.connect("a")
  let done = 0
  const submit = (kind: string) => {
    const job: Job = {
      owner: () => kind,
      kind,
      length: 100,
      start: () => {
        done++
        node.scheduler.finish(flow, job, 100)
      },
    }
    node.scheduler.submit(flow, job)
  }
  node.scheduler.setUnread(flow, MiB)
  for (let n = 0; n < 20_000; n++) submit("range")
  expect(done).toBe(0)
  node.scheduler.setUnread(flow, 0)
  expect(done).toBe(20_000)
})

it.each(["WebSocket", "HTTP"] as const)(
  "by %s, the long answers of one actor hold up another only once",
  (protocol) => {
    const node = new Node()
    node.teach({ get: MiB })
    const shared = node.scheduler.connect("backend")
    const connect = () => protocol === "HTTP" ? node.scheduler.connect("backend", protocol) : shared
    for (let n = 1; n <= 100; n++) node.submit(connect(), `get big ${n}`, 100, "big")
    node.submit(connect(), "get small", 100, "small")
    node.pass(170)
    expect(node.news.slice(0, 3)).toEqual(["get big 1", "get big 2", "get small"])
  },
)

it.each([{}, { call: MiB }])("a crowd that waits for something else soon lets others pass, after %j", (lengths) => {
  const node = new Node()
  node.teach(lengths)
  for (let n = 1; n <= 300; n++) node.submit(node.scheduler.connect("a", "HTTP"), `call ${n}`, 100, `${n}`)
  node.submit(node.scheduler.connect("a", "HTTP"), "call healthy", 100, "healthy")
  node.pass(600)
  expect(node.news).toContain("call healthy")
})
