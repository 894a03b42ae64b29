/**
 * The software bill of materials (SBOM), in CycloneDX 1.6. `npm sbom` cannot make it, because bundled packages are
 * development dependencies. It has no timestamp, serial number or absolute path, so each build writes the same bytes.
 */

import { groupBy, unique } from '../../base/lists.js'
import type { Manifest, ShippedPackage } from './packages.js'

export const SBOM_PATH = 'dist/bundle/sbom.cdx.json'
/** The property that names the folder with a component's code. python/build_wheel.py reads it too. */
const FOLDER_PROPERTY = 'ottla:folder'

interface Component {
  readonly type: 'application' | 'library' | 'platform'
  readonly 'bom-ref': string
  readonly name: string
  readonly version: string
  readonly purl: string
  readonly cpe?: string
  readonly scope?: 'required' | 'optional'
  readonly licenses: readonly [{ readonly expression: string }]
  readonly properties?: readonly { readonly name: string; readonly value: string }[]
}

export interface Sbom {
  readonly metadata: { readonly component: Component }
  readonly components: readonly Component[]
}

/** Returns the SBOM of the npm package. */
export function buildSbom(own: Manifest, packages: readonly ShippedPackage[]): string {
  // npm may put one version of a package into several folders, but a reference must be unique.
  const components = [...groupBy(packages, purlOf)].map(([purl, copies]): Component => {
    const folders = unique(copies.map(one => (one.bundledFiles.length > 0 ? 'dist/bundle' : one.folder)))
    return {
      ...componentOf('library', copies[0]!, purl),
      scope: copies.every(({ isOptional }) => isOptional) ? 'optional' : 'required',
      properties: folders.map(value => ({ name: FOLDER_PROPERTY, value })),
    }
  })
  return formatSbom(componentOf('application', own, purlOf(own)), components)
}

/** Returns the SBOM of an image: it lacks the packages of other platforms, and has Node.js. */
export function buildImageSbom(sbom: Sbom, nodeVersion: string, hasFolder: (path: string) => boolean): string {
  const present = sbom.components.filter(({ properties }) => properties?.some(({ value }) => hasFolder(value)))
  const manifest = { name: 'node', version: nodeVersion, license: 'MIT' }
  const node = componentOf('platform', manifest, `pkg:generic/node@${nodeVersion}`)
  const cpe = `cpe:2.3:a:nodejs:node.js:${nodeVersion}:*:*:*:*:*:*:*`
  return formatSbom(sbom.metadata.component, [...present, { ...node, cpe }])
}

function purlOf({ name, version }: Manifest): string {
  return `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`
}

function componentOf(type: Component['type'], { name, version, license }: Manifest, purl: string): Component {
  return { type, 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] }
}

function formatSbom(component: Component, unsorted: readonly Component[]): string {
  const components = unsorted.toSorted((left, right) => (left.purl < right.purl ? -1 : 1))
  const dependencies = [{ ref: component.purl, dependsOn: components.map(({ purl }) => purl) }]
  const header = { bomFormat: 'CycloneDX', specVersion: '1.6', version: 1 }
  return `${JSON.stringify({ ...header, metadata: { component }, components, dependencies }, null, 2)}\n`
}
