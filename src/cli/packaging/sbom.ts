/**
 * The software bill of materials (SBOM), in CycloneDX 1.6. `npm sbom` cannot make it, because bundled packages are
 * development dependencies. It has no timestamp or absolute path, and its serial number is a hash of its content, so
 * each build writes the same bytes.
 */

import { createHash } from 'node:crypto'
import { groupBy, unique } from '../../base/lists.js'
import type { Manifest, ShippedPackage } from './packages.js'

export const SBOM_PATH = 'dist/bundle/sbom.cdx.json'
/** The property that names the folder with a component's code. python/build_wheel.py reads it too. */
const FOLDER_PROPERTY = 'ottla:folder'
const URL_NAMESPACE = '6ba7b8119dad11d180b400c04fd430c8'

interface Component {
  readonly type: 'application' | 'library' | 'platform'
  readonly 'bom-ref': string
  readonly name: string
  readonly version: string
  readonly purl: string
  readonly cpe?: string
  readonly scope?: 'required'
  readonly licenses: readonly [{ readonly expression: string }]
  readonly properties?: readonly { readonly name: string; readonly value: string }[]
}

export interface Sbom {
  readonly serialNumber: string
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
      // npm installs optional dependencies too. For CycloneDX, 'optional' means not installed, and scanners skip those.
      scope: 'required',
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
  const content = { metadata: { component }, components, dependencies }
  const serialNumber = serialNumberOf(JSON.stringify(content))
  const header = { bomFormat: 'CycloneDX', specVersion: '1.6', serialNumber, version: 1 }
  return `${JSON.stringify({ ...header, ...content }, null, 2)}\n`
}

/** Returns a name-based UUID of version 5, whose name is the content. */
function serialNumberOf(content: string): string {
  const hash = createHash('sha1').update(URL_NAMESPACE, 'hex').update(content).digest()
  hash[6] = (hash[6]! & 0x0f) | 0x50
  hash[8] = (hash[8]! & 0x3f) | 0x80
  return hash.toString('hex', 0, 16).replace(/(.{8})(.{4})(.{4})(.{4})/, 'urn:uuid:$1-$2-$3-$4-')
}
