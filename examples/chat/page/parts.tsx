/** The small components that all others use. */
import type { ComponentProps, SubmitEvent } from "react"
import type { SynodError } from "@synod/synod/client"

interface LineProps extends ComponentProps<"input"> {
  readonly label: string
  readonly action: string
  readonly onEnter: (text: string) => void
}

/** A form with one field. */
export const Line = ({ action, label, onEnter, ...input }: LineProps) => {
  const submit = (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault()
    onEnter(String(new FormData(event.currentTarget).get("text")))
    event.currentTarget.reset()
  }
  return (
    <form className="line" onSubmit={submit}>
      <input
        name="text"
        aria-label={label}
        placeholder={label}
        autoComplete="off"
        maxLength={2000}
        required
        {...input}
      />
      <button type="submit">{action}</button>
    </form>
  )
}

/** A form for the name of a team or a room. */
export const NameLine = (props: LineProps) => (
  <Line pattern="[a-z0-9\-]{1,24}" title="Up to 24 small letters, digits and hyphens" autoCapitalize="off" {...props} />
)

/** Tells the user if a call has failed. A call whose outcome is unknown may have worked. */
export const CallError = ({ error, children }: { error: SynodError | undefined; children: string }) =>
  error && (
    <p role="alert">
      {error.code === "OutcomeUnknown" ? "The connection was lost. Check whether that worked." : children}
    </p>
  )

/** Tells the user if a live query has failed. */
export const QueryError = ({ query, what }: { query: { status: string; retry: () => void }; what: string }) =>
  query.status === "failure" && (
    <p className="hint">
      You cannot see {what}. <button type="button" onClick={query.retry}>Try again</button>
    </p>
  )
