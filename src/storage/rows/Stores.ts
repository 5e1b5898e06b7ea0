/**
 * The checkpoints of a disk, and who still needs them.
 *
 * @module
 */
import { Effect } from "effect"
import type { RowStore, RowStores } from "../../model/RowStore.ts"
import type { Source } from "../../model/Text.ts"
import type { Engine } from "./Engine.ts"
import { Exporter } from "./parts.ts"
import { Store } from "./Store.ts"
import { savedIn } from "./Stretches.ts"

/** The stores on an engine. */
export class Stores implements RowStores {
  private readonly engine: Engine
  private readonly exporters = new Map<string, Exporter>()
  private readonly holds = new Set<{ readonly checkpoint: string }>()

  constructor(engine: Engine) {
    this.engine = engine
  }

  open(checkpoint?: string): RowStore {
    const db = this.engine.open(checkpoint)
    return new Store(db, checkpoint === undefined ? [] : savedIn(db))
  }

  part(checkpoint: string, index: number): string {
    const exporter = this.exporters.get(checkpoint) ?? new Exporter(this.engine.read(checkpoint))
    this.exporters.set(checkpoint, exporter)
    return exporter.part(index)
  }

  hold(checkpoint: string): () => void {
    const hold = { checkpoint }
    this.holds.add(hold)
    return () => void this.holds.delete(hold)
  }

  spill(text: string): Source {
    return this.engine.spill(text)
  }

  keepOnly(checkpoint: string | undefined): Effect.Effect<void, Error> {
    const drop = (name: string) => {
      if (name === checkpoint || this.holds.values().some((hold) => hold.checkpoint === name)) return Effect.void
      this.exporters.get(name)?.reader.close()
      this.exporters.delete(name)
      return this.engine.delete(name)
    }
    return Effect.suspend(() => Effect.forEach(this.engine.checkpoints, drop, { discard: true }))
  }
}
