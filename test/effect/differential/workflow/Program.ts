/** A workflow as a small tree, which can be drawn, printed and shrunk. */

export type Outcome = "succeeds" | "fails" | "dies"

/** What the world does to an execution, and when. Time counts from the start of the program. */
export type Intervention =
  & { readonly atMs: number }
  & (
    | { readonly kind: "interrupt" | "interruptUnsafe" | "resume" }
    | { readonly kind: "complete"; readonly deferred: string; readonly outcome: Outcome }
  )

interface Node<Kind extends string> {
  readonly kind: Kind
  /** Unique in its program. */
  readonly name: string
  /** They run one after another, unless the kind says otherwise. */
  readonly parts: ReadonlyArray<Step>
}

export interface Execution extends Node<"execution"> {
  readonly start: "awaited" | "discarded" | "detached"
  readonly suspendsOnFailure: boolean
  readonly interventions: ReadonlyArray<Intervention>
}

/** It works for `ms`, and then runs its parts. The first `failures` times it fails, and then it has its outcome. */
export interface Activity extends Node<"activity"> {
  readonly ms: number
  readonly failures: number
  readonly outcome: Outcome
  readonly retry?: { readonly times: number; readonly delayMs?: number }
}

export type Step =
  | Execution
  | Activity
  | Node<"sequence" | "parallel" | "race" | "durable race" | "catch" | "on error" | "fail" | "die">
  /** An activity, whose parts undo it. */
  | Node<"compensated"> & { readonly ms: number }
  | Node<"sleep" | "timeout"> & { readonly ms: number }
  | Node<"await" | "into"> & { readonly deferred: string }
  | Node<"complete"> & { readonly deferred: string; readonly outcome: Outcome }

/** A step and all steps below it. */
export const stepsOf = (step: Step): ReadonlyArray<Step> => [step, ...step.parts.flatMap(stepsOf)]

export const executionsOf = (step: Step): ReadonlyArray<Execution> =>
  stepsOf(step).filter((step) => step.kind === "execution")

const inWords = (details: object): string =>
  Object.entries(details).map(([key, value]) => ` ${key}=${JSON.stringify(value).replaceAll('"', "")}`).join("")

const linesOf = (step: Step): ReadonlyArray<string> => {
  const { interventions, kind, name, parts, ...details } = { interventions: [], ...step }
  const below = [...parts.flatMap(linesOf), ...interventions.map((one) => `from outside:${inWords(one)}`)]
  return [`${kind} ${name}${inWords(details)}`, ...below.map((line) => `  ${line}`)]
}

export const print = (program: Execution): string => linesOf(program).join("\n")

/** Each variant of a step in which one step below it has gone, or has given way to its parts. */
const withFewerParts = <S extends Step>(step: S): ReadonlyArray<S> =>
  step.parts.flatMap((part, index) =>
    [[], ...part.parts.length > 0 ? [part.parts] : [], ...simpler(part).map((one) => [one])]
      .map((others) => ({ ...step, parts: step.parts.toSpliced(index, 1, ...others) }))
  )

const simpler = (step: Step): ReadonlyArray<Step> => step.kind === "execution" ? smaller(step) : withFewerParts(step)

/** The programs that are one cut smaller. */
export const smaller = (program: Execution): ReadonlyArray<Execution> => [
  ...withFewerParts(program),
  ...program.interventions.map((_, index) => ({
    ...program,
    interventions: program.interventions.toSpliced(index, 1),
  })),
  ...program.suspendsOnFailure ? [{ ...program, suspendsOnFailure: false }] : [],
]
