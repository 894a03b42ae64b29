/** For a `using` declaration: calls `release` at the end of the block, also if the block throws. */
export function atEnd(release: () => unknown): Disposable & AsyncDisposable {
  return { [Symbol.dispose]: () => void release(), [Symbol.asyncDispose]: async () => void (await release()) }
}
