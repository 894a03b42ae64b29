/** System calls in progress for folder-backed object stores. They cannot be cancelled, and may outlive the store. */
const running = new Set<Promise<unknown>>()

export function trackFolderCall<T>(call: Promise<T>): Promise<T> {
  running.add(call)
  return call.finally(() => running.delete(call))
}

export function hasFolderCalls(): boolean {
  return running.size > 0
}

/** Resolves when all system calls currently in progress have finished. */
export async function folderCallsEnded(): Promise<void> {
  await Promise.allSettled(running)
}
