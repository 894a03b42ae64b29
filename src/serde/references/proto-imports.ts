/** Finds the files that a `.proto` file imports. */
import { dirname, join } from 'node:path'
import { FormatError } from '../formats/format.js'
import { builtInFiles } from '../formats/protobuf/built-ins.js'
import { budget, TOKENS_MAX } from '../formats/protobuf/limits.js'
import { parseProto } from '../formats/protobuf/parse.js'
import {
  type FindUses,
  inFile,
  packageRoot,
  rootsAbove,
  type SchemaSource,
  type SourceFiles,
  type Use,
} from './sources.js'

export function protoImports(root: SchemaSource, importPaths: readonly string[], files: SourceFiles): FindUses {
  const spend = budget(TOKENS_MAX, 'The schema with its imports', 'tokens')
  /** The files and import roots found so far. As in protoc, they apply to the imports of all files. */
  const known = new Map<string, SchemaSource>()
  const roots = new Set<string>()
  return async file => {
    const { imports, package: name } = inFile(file, () => parseProto(file.text, spend))
    const folder = dirname(file.path)
    for (const implied of packageRoot(folder, name)) roots.add(implied)
    const uses: Use[] = []
    for (const { kind, path } of imports) {
      // Skip built-in files. Confluent's JavaScript and Python clients spell `confluent/type` as `confluent/types`.
      if (builtInFiles().has(path.replace(/^confluent\/types\//, 'confluent/type/'))) continue
      const above = rootsAbove(folder, path.split('/')[0]!)
      const folders = [...new Set([...importPaths, ...roots, folder, dirname(root.path), ...above])]
      const source = await files.first(folders.map(one => join(one, path)))
      if (source !== undefined) {
        known.set(path, source)
        for (const one of above) if (join(one, path) === source.path) roots.add(one)
      }
      if (known.has(path)) uses.push({ name: path, source: known.get(path)! })
      else if (kind !== 'weak') {
        const problem = `the import "${path}" is not in ${folders.join(', ')}; add its root to the import paths`
        throw new FormatError(`${file.path}: ${problem}`)
      }
    }
    return uses
  }
}
