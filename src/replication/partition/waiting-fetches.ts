/** A fetch that waits for records of a partition. It is a node of the partition's linked list. */
export interface WaitingFetch {
  nextWaiting: WaitingFetch | null
  previousWaiting: WaitingFetch | null
  /** The partition changed: checks whether the fetch can complete. May remove it from the list. */
  onMoved(): void
}

/** The fetches that wait for records of one partition. Adding and removing take constant time. */
export class WaitingFetches {
  #first: WaitingFetch | null = null

  get isEmpty(): boolean {
    return this.#first === null
  }

  add(fetch: WaitingFetch): void {
    fetch.previousWaiting = null
    fetch.nextWaiting = this.#first
    if (this.#first !== null) this.#first.previousWaiting = fetch
    this.#first = fetch
  }

  remove(fetch: WaitingFetch): void {
    if (fetch.previousWaiting !== null) fetch.previousWaiting.nextWaiting = fetch.nextWaiting
    else this.#first = fetch.nextWaiting
    if (fetch.nextWaiting !== null) fetch.nextWaiting.previousWaiting = fetch.previousWaiting
    fetch.nextWaiting = null
    fetch.previousWaiting = null
  }

  /** Makes every waiting fetch check the partition. */
  wake(): void {
    for (let fetch = this.#first; fetch !== null; ) {
      const next: WaitingFetch | null = fetch.nextWaiting
      fetch.onMoved()
      fetch = next
    }
  }
}
