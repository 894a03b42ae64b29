/** The Dockerfile runs this script after `npm prune`. It rewrites the SBOM to list what the image has. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { buildImageSbom, SBOM_PATH } from './sbom.js'

const sbom = JSON.parse(readFileSync(SBOM_PATH, 'utf8'))
writeFileSync(SBOM_PATH, buildImageSbom(sbom, process.versions.node, existsSync))
