/** The guestbook's page, for docs/react.md. It knows nothing of Effect. */
import { createClient } from "@synod/synod/client"
import { type Preloaded, SynodProvider, useCall, useConnection, useLive, usePages } from "@synod/synod/react"
import type * as Contracts from "./contracts.ts"

const synod = createClient<typeof Contracts>({ url: globalThis.location?.origin ?? "http://localhost:7200" })

const Count = ({ place }: { place: string }) => {
  const { data, error } = useLive(synod.Guestbook(place).Count)
  return <h1>{error?.message ?? `${data ?? "…"} signed in ${place}`}</h1>
}

export const App = ({ preloaded }: { preloaded?: Preloaded }) => (
  <SynodProvider client={synod} preloaded={preloaded}>
    <Banner />
    <Count place="Paris" />
    <Sign place="Paris" />
    <Entries place="Paris" />
  </SynodProvider>
)

const Entries = ({ place }: { place: string }) => {
  const { data, loadMore } = usePages(synod.Guestbook(place).Latest, { limit: 20 })
  return (
    <>
      {data?.rows.map(({ number, text }) => <p key={number}>{text}</p>)}
      {data?.hasMore && <button type="button" onClick={loadMore}>Older entries</button>}
    </>
  )
}

const Sign = ({ place }: { place: string }) => {
  const book = synod.Guestbook(place)
  const [sign, { error }] = useCall(book.Sign, {
    optimistic: (_payload, update) => update(book.Count.live(), (count) => count + 1),
  })
  return (
    <form action={(form) => void sign({ text: String(form.get("text")) })}>
      <input name="text" aria-label="Your entry" />
      {error && <p role="alert">{error.declared ? `Use at most ${error.declared.limit} characters.` : error.message}
      </p>}
    </form>
  )
}

const Banner = () => {
  const { isOutdated, status } = useConnection()
  if (isOutdated) return <a href="">There is a new version. Load it.</a>
  return status === "reconnecting" && <p role="status">Reconnecting…</p>
}
