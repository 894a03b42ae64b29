/** Finds the third-party packages that Ottla ships. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { groupBy } from '../../base/lists.js'

export interface Manifest {
  readonly name: string
  readonly version: string
  /** An SPDX expression. */
  readonly license: string
}

export interface ShippedPackage extends Manifest {
  /** The folder does not exist if the package is for another platform. */
  readonly folder: string
  /** The files that became part of the bundle. Empty for a package that npm installs. */
  readonly bundledFiles: readonly string[]
}

export function readManifest(folder: string): Manifest {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  if (typeof license !== 'string') throw new Error(`${name} ${version} declares no license`)
  return { name, version, license }
}

/** Returns the packages to which the modules of a bundle belong. */
export function findBundledPackages(moduleIds: Iterable<string>): ShippedPackage[] {
  const paths = [...moduleIds].map(id => id.replaceAll('\\', '/')).sort()
  const byFolder = groupBy(paths, path => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(path)?.[0])
  return [...byFolder].flatMap(([folder, bundledFiles]) =>
    folder === undefined ? [] : [{ ...readManifest(folder), folder, bundledFiles }],
  )
}

/** Returns the packages that npm installs with Ottla on any platform, in the versions of the lock file. */
export function findInstalledPackages(): ShippedPackage[] {
  type Entry = Omit<Manifest, 'name'> & { readonly dev?: boolean }
  const entries: Record<string, Entry> = JSON.parse(readFileSync('package-lock.json', 'utf8')).packages
  return Object.entries(entries)
    .filter(([folder, { dev }]) => folder !== '' && dev !== true)
    .map(([folder, { version, license }]) => {
      const name = folder.split('node_modules/').at(-1)!
      return { name, version, license, folder, bundledFiles: [] }
    })
}
