import fs from 'node:fs'

/** The calls of `node:fs` that run off the event loop, with the arguments and results of their synchronous forms. */
interface Calls {
  open(path: string, flags: number, mode: number): number
  close(descriptor: number): void
  read(descriptor: number, target: Uint8Array, offset: number, length: number, position: number): number
  writev(descriptor: number, chunks: readonly Uint8Array[], position: number): number
  fstat(descriptor: number): { readonly size: number }
  ftruncate(descriptor: number, size: number): void
  fsync(descriptor: number): void
  fdatasync(descriptor: number): void
  stat(path: string): { readonly size: number; readonly mtimeMs: number }
  lstat(path: string): { readonly mode: number }
  statfs(path: string): { readonly blocks: number; readonly bavail: number; readonly bsize: number }
  utimes(path: string, accessedSeconds: number, modifiedSeconds: number): void
  rename(from: string, to: string): void
  unlink(path: string): void
  mkdir(path: string, mode: number): void
  readdir(path: string): string[]
  rmdir(path: string): void
}

/** Runs one system call off the event loop. */
export function offLoop<Name extends keyof Calls>(
  name: Name,
  ...parameters: Parameters<Calls[Name]>
): Promise<ReturnType<Calls[Name]>> {
  return new Promise((resolve, reject) => {
    const done = (error: unknown, result: ReturnType<Calls[Name]>): void => (error ? reject(error) : resolve(result))
    Reflect.apply(fs[name], fs, [...parameters, done])
  })
}
