/** Clients that each wait for a condition. Whoever changes what those depend on calls `check`. */
export class Waiters {
  private readonly all = new Set<{ readonly isReady: () => boolean; readonly wake: () => void }>()

  /** Calls `wake` once the condition holds, which may be now. Returns a function that ends the wait. */
  when(isReady: () => boolean, wake: () => void): () => void {
    const waiter = { isReady, wake }
    if (isReady()) wake()
    else this.all.add(waiter)
    return () => this.all.delete(waiter)
  }

  check(): void {
    for (const waiter of this.all) if (waiter.isReady() && this.all.delete(waiter)) waiter.wake()
  }
}
