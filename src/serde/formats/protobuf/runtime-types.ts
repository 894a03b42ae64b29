/** Gives the types of a schema to the Protobuf library, which resolves the presence and the encoding of each field. */
import { create, createFileRegistry, type Registry } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { checkNesting } from './limits.js'
import type { Symbols } from './symbols.js'
import type { ProtoFile } from './syntax-tree.js'
import { DescriptorBuilder } from './to-descriptor.js'

const IMPORT_DEPTH_MAX = 500

export function runtimeTypes(symbols: Symbols): Registry {
  const builder = new DescriptorBuilder(symbols)
  const seen = new Set<ProtoFile>()
  const descriptors: FileDescriptorProto[] = []
  const add = (file: ProtoFile | undefined, depth: number) => {
    if (file === undefined || seen.has(file)) return
    checkNesting(depth, IMPORT_DEPTH_MAX)
    const { descriptor, used } = builder.build(file, `file ${seen.add(file).size}`)
    for (const other of [...used, ...file.imports.map(({ path }) => symbols.importedFile(path))]) add(other, depth + 1)
    descriptors.push(Object.assign(descriptor, { dependency: [] }))
  }
  add(symbols.file, 0)
  return createFileRegistry(create(FileDescriptorSetSchema, { file: descriptors }))
}
