/** The running system calls of folder object stores. They cannot be cancelled, and may outlive their store. */
const running = new Set<Promise<unknown>>()

export function trackFolderCall<T>(call: Promise<T>): Promise<T> {
  running.add(call)
  return call.finally(() => running.delete(call))
}

export function hasFolderCalls(): boolean {
  return running.size > 0
}

/** Resolves when the calls that have begun so far have ended. */
export async function folderCallsEnded(): Promise<void> {
  await Promise.allSettled(running)
}
