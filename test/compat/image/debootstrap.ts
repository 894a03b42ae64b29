import { runOrThrow } from '../../harness/process.js'
import { succeeds, systemPackages } from '../cache.js'

/** Node.js 26 needs libatomic, which the official images of Node.js have too. */
export const DEBOOTSTRAP_FLAGS = ['--variant=minbase', '--include=libatomic1']

/** Fills a folder with a small Debian system in which Node.js can run. It stands in for a base image. */
export async function debootstrap(release: string, root: string): Promise<void> {
  await systemPackages([{ packages: ['debootstrap'], present: () => succeeds('debootstrap', ['--version']) }])
  await runOrThrow('unshare', ['--mount', 'debootstrap', ...DEBOOTSTRAP_FLAGS, release, root], { timeoutMs: 900_000 })
}
