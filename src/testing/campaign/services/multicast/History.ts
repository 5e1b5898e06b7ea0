/**
 * What the members of groups have observed, and the checks of virtual synchrony.
 *
 * @module
 */
import type { Event, View } from "../../../../services/groups/Member.ts"

/** A sender counts its messages over all its groups. */
export interface Message {
  readonly sender: string
  readonly count: number
}

/** The state of a group: the process that began it, and all messages since. */
export interface State {
  readonly founder: string
  readonly messages: ReadonlyArray<string>
}

/** One process. It is in each group at most once. */
export interface Life {
  readonly name: string
  /** Its id and its first state, by group. */
  readonly members: Map<string, { readonly id: number; readonly state: State }>
  /** In the order in which it read them. */
  readonly events: Array<Event<Message>>
}

export const textOf = ({ count, sender }: Message): string => `${sender}#${count}`

export const after = ({ founder, messages }: State, message: Message): State => ({
  founder,
  messages: [...messages, textOf(message)],
})

const keyOf = (event: Event<Message>): string =>
  event._tag === "View" ? `view ${event.id} of ${event.group}` : textOf(event.message)

/** Finds out whether two processes say different things about one subject. */
class Accounts {
  private readonly first = new Map<string, { readonly by: string; readonly said: string }>()
  private readonly check: string
  readonly conflicts: Array<string> = []

  constructor(check: string) {
    this.check = check
  }

  note(subject: string, by: string, said: string): void {
    const first = this.first.get(subject) ?? { by, said }
    this.first.set(subject, first)
    if (first.said === said) return
    this.conflicts.push(`${this.check}: ${subject} is ${first.said} for ${first.by}, but ${said} for ${by}`)
  }
}

/** What each member has read in its own group. */
function* membershipsOf(lives: ReadonlyArray<Life>) {
  for (const { events, members, name } of lives) {
    for (const [group, member] of members) {
      yield { ...member, name, events: events.filter((event) => event.group === group) }
    }
  }
}

function* pairsOf<A>(all: ReadonlyArray<A>): Generator<readonly [A, A]> {
  let before: readonly [A] | undefined
  for (const next of all) {
    if (before !== undefined) yield [before[0], next]
    before = [next]
  }
}

/** All members read stretches of one sequence: whoever reads on after an event reads the same next one. */
const disagreements = (lives: ReadonlyArray<Life>): ReadonlyArray<string> => {
  const accounts = new Accounts("agreement")
  for (const { events, name } of membershipsOf(lives)) {
    for (const [before, next] of pairsOf(events.map(keyOf))) {
      accounts.note(`the event after ${before}`, name, next)
      accounts.note(`the event before ${next}`, name, before)
    }
  }
  return accounts.conflicts
}

/** A process reads the messages of each sender once, and in the order of sending. */
function* reorderings(lives: ReadonlyArray<Life>): Generator<string> {
  for (const { events, name } of lives) {
    const messages = events.flatMap((event) => event._tag === "Delivery" ? [event.message] : [])
    for (const own of Map.groupBy(messages, ({ sender }) => sender).values()) {
      for (const [before, next] of pairsOf(own)) {
        if (next.count <= before.count) yield `sender's order: ${name} read ${textOf(next)} after ${textOf(before)}`
      }
    }
  }
}

/** Views rise, include their reader, and are the same for all. A message comes from a member of the present view. */
function* wrongViews(lives: ReadonlyArray<Life>): Generator<string> {
  const accounts = new Accounts("views")
  for (const { events, id, name } of membershipsOf(lives)) {
    let view: View | undefined
    for (const event of events) {
      const isRight = event._tag === "View"
        ? (view === undefined ? event.id === id : event.id > view.id) && event.members.some((peer) => peer.id === id)
        : view?.members.some((peer) => peer.id === event.from.id && peer.name === event.message.sender)
      if (isRight !== true) {
        yield `views: ${name} read ${keyOf(event)} in ${view === undefined ? "no view" : keyOf(view)}`
      }
      if (event._tag !== "View") continue
      view = event
      accounts.note(keyOf(view), name, `[${view.members.map((peer) => peer.name).join(" ")}]`)
    }
  }
  yield* accounts.conflicts
}

/** In each view, a newcomer has the state that the older members have computed, unless the state began anew. */
const wrongStates = (lives: ReadonlyArray<Life>): ReadonlyArray<string> => {
  const accounts = new Accounts("state transfer")
  for (const { events, name, state: first } of membershipsOf(lives)) {
    let state = first
    for (const event of events) {
      if (event._tag === "Delivery") state = after(state, event.message)
      else accounts.note(`the state from ${state.founder} in ${keyOf(event)}`, name, `[${state.messages.join(" ")}]`)
    }
  }
  return accounts.conflicts
}

/** Three processes can form a cycle although each pair agrees, so this looks at all orders together. */
const cycles = (lives: ReadonlyArray<Life>): ReadonlyArray<string> => {
  const earlier = new Map<string, Set<string>>()
  const later = new Map<string, Set<string>>()
  const link = (links: typeof later, from: string, to: string) =>
    links.set(from, (links.get(from) ?? new Set()).add(to))
  for (const { events } of lives) {
    for (const [before, next] of pairsOf(events.map(keyOf))) {
      link(later, before, next)
      link(earlier, next, before)
    }
  }
  // Kahn's algorithm. Each event that it leaves has an earlier one that it leaves too.
  const free = [...later.keys()].filter((key) => !earlier.has(key))
  for (const key of free) {
    later.get(key)?.forEach((next) => {
      const others = earlier.get(next)
      others?.delete(key)
      if (others?.size === 0 && earlier.delete(next)) free.push(next)
    })
  }
  const path: Array<string> = []
  for (let key = earlier.keys().next().value; key !== undefined; key = earlier.get(key)?.values().next().value) {
    const isClosed = path.includes(key)
    path.unshift(key)
    if (isClosed) return [`cycle: ${path.slice(0, path.lastIndexOf(key) + 1).join(" before ")}`]
  }
  return []
}

/** All violations in what these processes have observed. */
export const violations = (lives: ReadonlyArray<Life>): ReadonlyArray<string> => [
  ...disagreements(lives),
  ...reorderings(lives),
  ...wrongViews(lives),
  ...wrongStates(lives),
  ...cycles(lives),
]
