/**
 * The page on which a developer picks a user.
 *
 * @module
 */

export const signInPath = "/dev/sign-in"

export const maxNameLength = 64

const escape = (text: string): string => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)

const style = `
  :root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
  main { max-width: 24rem; margin: 15vh auto; padding: 0 1rem }
  form { display: flex; gap: 0.5rem; margin: 1rem 0 }
  input, button { font: inherit; padding: 0.4rem 0.8rem }
  input { flex: 1; min-width: 0 }
  small { opacity: 0.7 }`

/** Its forms post to its own address, which says where to go next. */
export const pageFor = (user: string | undefined): string =>
  `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Sign in for development</title>
<style>${style}</style>
<main>
  <h1>Sign in</h1>
  <p>${
    user === undefined ? "Pick any name. It becomes the user's id." : `You are signed in as <b>${escape(user)}</b>.`
  }</p>
  <form method="post">
    <input name="user" aria-label="Name" placeholder="ann" maxlength="${maxNameLength}" required autofocus>
    <button>Sign in</button>
  </form>
  ${user === undefined ? "" : '<form method="post"><button name="user" value="">Sign out</button></form>'}
  <small>This page stands in for your provider. It exists only under <code>synod dev</code>.</small>
</main>
</html>
`
