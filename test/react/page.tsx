/** A page with every hook, in StrictMode. It notes each state that it has drawn. */
// @ts-types="@types/react"
import { Component, type ReactNode, StrictMode, Suspense, useLayoutEffect, useState } from "react"
import { type Client, SynodError } from "@synod/synod/client"
import {
  type Preloaded,
  skip,
  SynodProvider,
  useCall,
  useConnection,
  useLive,
  usePages,
  useSuspenseLive,
} from "@synod/synod/react"
import type * as App from "./board.ts"

export type Synod = Client<typeof App>

let tokens = 0

/** Each is another, and has the form of a JSON Web Token. */
export const tokenOf = (user: string): string =>
  `${user}.${btoa(JSON.stringify({ sub: user })).replaceAll("=", "")}.${tokens++}`

export const firstPage = { limit: 3 }

/** One committed render of a board. */
export interface Drawn {
  readonly texts: ReadonlyArray<string> | undefined
  readonly count: number | undefined
}

/** What the tests reach in a page, by the name of a board. */
export const probes = {
  drawn: {} as Record<string, Array<Drawn>>,
  add: {} as Record<string, (text: string) => Promise<unknown>>,
}

const Board = ({ name, synod }: { name: string; synod: Synod }) => {
  const board = synod.Board(name)
  const notes = usePages(board.Latest, firstPage)
  const count = useLive(board.Count)
  const [add, { error, isPending }] = useCall(board.Add, {
    optimistic: ({ text }, update) => {
      update(board.Latest.pages(firstPage), (all) => ({ ...all, rows: [{ number: 0, text }, ...all.rows] }))
      update(board.Count.live(), (count) => count + 1)
    },
  })
  const texts = notes.data?.rows.map(({ text }) => text)
  useLayoutEffect(() => {
    probes.drawn[name] ??= []
    probes.drawn[name].push({ texts, count: count.data })
    probes.add[name] = async (text) => {
      const outcome = await add({ text })
      return outcome.status === "success" ? outcome.data : outcome.error.declared ?? outcome.error.code
    }
  })
  return (
    <section id={name} aria-busy={notes.isOptimistic || isPending}>
      <p className="notes">[{texts?.join(" ") ?? notes.error?.code ?? notes.status}]</p>
      <p className="error" data-pending={isPending}>[{error?.declared?._tag ?? error?.code}]</p>
      <button type="button" onClick={notes.loadMore}>More</button>
    </section>
  )
}

const Me = ({ name, synod }: { name: string; synod: Synod }) => useSuspenseLive(synod.Board(name).Me).data

const Optional = ({ synod }: { synod: Synod }) => {
  const [isWanted, setWanted] = useState(false)
  const { data, status } = useLive(isWanted ? synod.Board("optional").Count : skip)
  return <button type="button" id="optional" onClick={() => setWanted(!isWanted)}>{data ?? status}</button>
}

class Boundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {}

  static getDerivedStateFromError(error: unknown) {
    return { error }
  }

  override render() {
    const { error } = this.state
    return error instanceof SynodError ? error.code : this.props.children
  }
}

const Status = () => {
  const { isOutdated, status } = useConnection()
  return <p id="status">{isOutdated ? "outdated" : status}</p>
}

export interface PageProps {
  readonly synod: Synod
  readonly boards: readonly [string, ...ReadonlyArray<string>]
  readonly preloaded?: Preloaded | undefined
}

export const Page = ({ boards, preloaded, synod }: PageProps) => (
  <StrictMode>
    <SynodProvider client={synod} preloaded={preloaded}>
      {boards.map((name) => <Board key={name} name={name} synod={synod} />)}
      <p id="me">
        <Boundary>
          <Suspense fallback="suspended">
            <Me name={boards[0]} synod={synod} />
          </Suspense>
        </Boundary>
      </p>
      <Optional synod={synod} />
      <Status />
    </SynodProvider>
  </StrictMode>
)
