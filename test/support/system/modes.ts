/** Modes of files, for the tests of who may read them. */
import { chmodSync, lstatSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { scratchFolder } from './scratch-folder.js'

export const withModes = { skip: process.platform !== 'linux' }
export const asRoot = { skip: withModes.skip || process.getuid!() !== 0 }

export function modeOf(path: string): string {
  return (lstatSync(path).mode & 0o7777).toString(8)
}

function pathsBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => join(folder, name))
}

/** Lists the different modes below a folder, such as 'file 600'. */
export function modesBelow(folder: string): string[] {
  const modes = pathsBelow(folder).map(path => `${lstatSync(path).isDirectory() ? 'folder' : 'file'} ${modeOf(path)}`)
  return [...new Set(modes)].sort()
}

/** Creates a folder with this mode, at a place that every user can reach. */
export function folderWithMode(context: TestContext, mode: number): string {
  const parent = scratchFolder(context)
  const folder = join(parent, 'folder')
  mkdirSync(folder)
  chmodSync(parent, 0o755)
  chmodSync(folder, mode)
  return folder
}

/** Gives a folder and its content the modes that Kafka gives them. */
export function openToAll(folder: string): void {
  for (const path of [folder, ...pathsBelow(folder)]) chmodSync(path, lstatSync(path).isDirectory() ? 0o755 : 0o644)
}

export function useUmask(context: TestContext, mask: number): void {
  const before = process.umask(mask)
  context.after(() => void process.umask(before))
}
