/** Subscriptions for teams. A team pays for a plan every month, invites users to its seats, and keeps a licence server up to date. */
import { Effect, Option, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, Job, ReadOnly, Table } from "@synod/synod"
import { apiKey, checkKey, outside, type Program, refuse, Refused } from "./Application.ts"

export type Bug =
  | "an older plan overwrites a newer one at the licence server"
  | "a downgrade does not count invitations"
  | "the grace period outlives its subscription"
  | "a user keeps an invitation that was withdrawn as they accepted it"

const Plan = Schema.Literals(["solo", "business"])
const AnyPlan = Schema.NullOr(Plan)
const Role = Schema.Literals(["invited", "member"])
const user = Schema.String
const team = Schema.String

const Seat = Schema.Struct({ user, role: Role })

const seatsOf = (plan: typeof AnyPlan.Type): number => plan === null ? 0 : { solo: 1, business: 5 }[plan]

const State = Schema.Struct({
  plan: AnyPlan,
  /** Rises with each change of the plan. */
  version: Schema.Int,
  invoice: Schema.Int,
  payment: Schema.Literals(["pending", "paid", "declined"]),
  isSuspended: Schema.Boolean,
})

export const Team = Actor.make("Team", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Subscribe", { payload: { plan: Plan }, error: Refused }),
    Rpc.make("ChangePlan", { payload: { plan: Plan }, error: Refused }),
    Rpc.make("PayAgain", { error: Refused }),
    Rpc.make("Cancel", { error: Refused }),
    Rpc.make("Invite", { payload: { user }, error: Refused }),
    Rpc.make("Remove", { payload: { user }, error: Refused }),
    Rpc.make("Subscription", { success: State }).annotate(ReadOnly, true),
    Rpc.make("Seats", { success: Schema.Array(Seat) }).annotate(ReadOnly, true),
    Rpc.make("Join", { payload: { user } }).annotate(Internal, true),
    Rpc.make("Renew").annotate(Internal, true),
    Rpc.make("Suspend").annotate(Internal, true),
  ),
})

const Membership = Schema.Struct({ team, role: Role })

export const User = Actor.make("User", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Accept", { payload: { team }, error: Refused }),
    Rpc.make("Teams", { success: Schema.Array(Membership) }).annotate(ReadOnly, true),
    Rpc.make("Given", { payload: Membership }).annotate(Internal, true),
    Rpc.make("Taken", { payload: Membership }).annotate(Internal, true),
  ),
})

const Update = Schema.Struct({ team, plan: AnyPlan, version: Schema.optionalKey(Schema.Int) })

/** Stands for the licence server. It ignores an update whose version is below that of an earlier one. */
export const Licence = Actor.make("Licence", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Put", { payload: { apiKey: Schema.String, update: Update }, error: Refused }),
    Rpc.make("Plan", { success: AnyPlan }).annotate(ReadOnly, true),
  ),
})

export class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

export const Bill = Job.make("Bill", {
  payload: Schema.Struct({ team, invoice: Schema.Int }),
  error: Declined,
  run: outside,
})

export const Provision = Job.make("Provision", { payload: Update, run: outside })

const LicenceServer = Actor.implement(Licence, {
  state: Schema.Struct({ plan: AnyPlan, version: Schema.Int }),
  initial: { plan: null, version: 0 },
  handlers: {
    *Put({ apiKey, update }, licence) {
      yield* checkKey(apiKey)
      const known = (yield* licence.state).version
      const { plan, version = known } = update
      if (version >= known) yield* licence.set({ plan, version })
    },
    Plan: (_, licence) => Effect.map(licence.state, ({ plan }) => plan),
  },
})

const userServer = (bug: Bug | undefined) =>
  Actor.implement(User, {
    tables: { teams: Table.schema(Membership, { key: "team" }) },
    uses: [Team],
    handlers: {
      *Accept({ team }, user) {
        const isInvited = Option.exists(yield* user.teams.get(team), ({ role }) => role === "invited")
        if (!isInvited) return yield* refuse("there is no invitation")
        yield* user.teams.set({ team, role: "member" })
        yield* Team.send(team).Join({ user: user.key })
      },
      Teams: (_, user) => user.teams.range(),
      Given: (membership, user) => user.teams.set(membership),
      *Taken({ role, team }, user) {
        const hasOtherRole = Option.exists(yield* user.teams.get(team), (own) => own.role !== role)
        if (hasOtherRole && bug === "a user keeps an invitation that was withdrawn as they accepted it") return
        yield* user.teams.remove(team)
      },
    },
  })

const tables = { seats: Table.schema(Seat, { key: "user" }) }
type Self = Actor.Self<typeof Team, typeof State.Type, typeof tables>

const subscription = Effect.fnUntraced(function* (team: Self) {
  const state = yield* team.state
  return state.plan === null ? yield* refuse("the team has no subscription") : state
})

const bill = Effect.fnUntraced(function* (team: Self, invoice: number) {
  yield* team.update((state) => ({ ...state, invoice, payment: "pending" }))
  yield* Bill.enqueue({ team: team.key, invoice })
})

const give = (team: Self, seat: typeof Seat.Type) =>
  Effect.andThen(team.seats.set(seat), User.send(seat.user).Given({ team: team.key, role: seat.role }))

const take = (team: Self, { role, user }: typeof Seat.Type) =>
  Effect.andThen(team.seats.remove(user), User.send(user).Taken({ team: team.key, role }))

const teamServer = (bug: Bug | undefined) => {
  const provision = Effect.fnUntraced(function* (team: Self) {
    const { plan, version } = yield* team.state
    const hasVersion = bug !== "an older plan overwrites a newer one at the licence server"
    yield* Provision.enqueue({ team: team.key, plan, ...hasVersion && { version } })
  })
  const setPlan = (team: Self, plan: typeof AnyPlan.Type) =>
    Effect.andThen(team.update((state) => ({ ...state, plan, version: state.version + 1 })), provision(team))
  return Actor.implement(Team, {
    state: State,
    initial: { plan: null, version: 0, invoice: 0, payment: "paid", isSuspended: false },
    tables,
    uses: [User, Bill, Provision],
    handlers: {
      *Subscribe({ plan }, team) {
        const state = yield* team.state
        if (state.plan !== null) return yield* refuse("the team has a subscription")
        yield* team.set({ ...state, isSuspended: false })
        yield* setPlan(team, plan)
        yield* bill(team, state.invoice + 1)
        yield* team.timer("renewal", { every: "30 days" }).Renew()
      },
      *ChangePlan({ plan }, team) {
        yield* subscription(team)
        const all = yield* team.seats.range()
        const taken = all.filter(({ role }) => role === "member" || bug !== "a downgrade does not count invitations")
        if (taken.length > seatsOf(plan)) return yield* refuse("that plan has too few seats")
        yield* setPlan(team, plan)
      },
      *PayAgain(_, team) {
        const { invoice, payment } = yield* subscription(team)
        yield* payment === "declined" ? bill(team, invoice) : refuse("no payment was declined")
      },
      *Cancel(_, team) {
        const { invoice } = yield* subscription(team)
        yield* setPlan(team, null)
        yield* team.cancel("renewal")
        if (bug !== "the grace period outlives its subscription") yield* team.cancel(`grace ${invoice}`)
        for (const seat of yield* team.seats.range()) yield* take(team, seat)
      },
      *Invite({ user }, team) {
        const { isSuspended, plan } = yield* subscription(team)
        if (isSuspended) return yield* refuse("the team is suspended")
        if (yield* team.seats.has(user)) return yield* refuse("that user has a seat")
        if ((yield* team.seats.count()) >= seatsOf(plan)) return yield* refuse("no seat is free")
        yield* give(team, { user, role: "invited" })
      },
      *Remove({ user }, team) {
        const seat = yield* team.seats.get(user)
        yield* Option.isSome(seat) ? take(team, seat.value) : refuse("that user has no seat")
      },
      Subscription: (_, team) => team.state,
      Seats: (_, team) => team.seats.range(),
      *Join({ user }, team) {
        if (yield* team.seats.has(user)) yield* give(team, { user, role: "member" })
      },
      *Renew(_, team) {
        const { invoice, payment } = yield* team.state
        if (payment === "paid") yield* bill(team, invoice + 1)
      },
      Suspend: (_, team) => Effect.asVoid(team.update((state) => ({ ...state, isSuspended: true }))),
    },
    onResult: {
      *Bill({ payload: { invoice }, result }, team) {
        const state = yield* team.state
        if (state.plan === null || state.invoice !== invoice) return
        if (Result.isSuccess(result)) {
          yield* team.set({ ...state, payment: "paid", isSuspended: false })
          return yield* team.cancel(`grace ${invoice}`)
        }
        yield* team.set({ ...state, payment: "declined" })
        yield* team.timer(`grace ${invoice}`, { after: "7 days" }).Suspend()
      },
      Provision: ({ result }, team) => Result.isFailure(result) ? provision(team) : Effect.void,
    },
  })
}

const invariantsOf = (TeamServer: ReturnType<typeof teamServer>, UserServer: ReturnType<typeof userServer>) => [
  Invariant.make(
    "a team has no more members than seats",
    [TeamServer],
    ({ actors, seats }) =>
      [...actors].every(({ actor, plan }) =>
        [...seats].filter((seat) => seat.actor === actor && seat.role === "member").length <= seatsOf(plan)
      ),
  ),
  Invariant.make(
    "a subscriber who has paid is not suspended",
    [TeamServer],
    ({ actors }) => [...actors].every(({ isSuspended, payment, plan }) => !(plan && payment === "paid" && isSuspended)),
  ),
  Invariant.atRest(
    "teams and users agree on their roles",
    [TeamServer, UserServer],
    ({ seats }, { teams }) =>
      Table.size(seats) === Table.size(teams) &&
      [...seats].every(({ actor, role, user }) =>
        [...teams].some((own) => own.actor === user && own.team === actor && own.role === role)
      ),
  ),
  Invariant.atRest(
    "the licence server has each team's plan",
    [TeamServer, LicenceServer],
    (teams, licences) =>
      [...teams.actors].every(({ actor, plan }) =>
        [...licences.actors].some((licence) => licence.actor === actor && licence.plan === plan)
      ),
  ),
]

/** One attempt at updating the licence server. */
export const put = (update: typeof Update.Type) =>
  Effect.flatMap(Licence.client, (of) => of(update.team).Put({ apiKey, update }))

const standIns = [
  Job.standIn(Bill, () => Effect.flatMap(Random.next, (drawn) => drawn < 0.7 ? Effect.void : new Declined())),
  Job.standIn(Provision, put),
]

export const program = (bug?: Bug): Program => {
  const TeamServer = teamServer(bug)
  const UserServer = userServer(bug)
  return {
    services: [TeamServer, UserServer, LicenceServer],
    invariants: invariantsOf(TeamServer, UserServer),
    standIns,
  }
}
