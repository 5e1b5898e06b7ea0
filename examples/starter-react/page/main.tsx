import { StrictMode } from "react"
import { createRoot } from "react-dom/client"
import { SynodProvider } from "@synod/synod/react"
import { App } from "./App.tsx"
import { synod } from "./synod.ts"

createRoot(document.getElementById("root")!).render(
  <StrictMode>
    <SynodProvider client={synod}>
      <App />
    </SynodProvider>
  </StrictMode>,
)
