import { create, createFileRegistry, fromJson } from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import library from '@confluentinc/schemaregistry'

const { VALUE } = library.SerdeType
const CLASSES = {
  AVRO: [library.AvroSerializer, library.AvroDeserializer],
  JSON: [library.JsonSerializer, library.JsonDeserializer],
  PROTOBUF: [library.ProtobufSerializer, library.ProtobufDeserializer],
}

export function confluentSerializer({ url, login, schemas, descriptors }, schemaType, topic) {
  const client = new library.SchemaRegistryClient({
    baseURLs: [url],
    basicAuthCredentials: login && { credentialsSource: 'USER_INFO', userInfo: `${login.username}:${login.password}` },
  })
  const [Serializer, Deserializer] = CLASSES[schemaType]

  /** The serializer registers the descriptors of the message and of its imports. */
  function encodeMessage(version, order) {
    const type = createFileRegistry(fromJson(FileDescriptorSetSchema, descriptors[version])).getMessage('shop.Order')
    const serializer = new Serializer(client, VALUE, { autoRegisterSchemas: true })
    serializer.registry.add(type)
    return serializer.serialize(topic, create(type, order))
  }

  async function encodeWithLatest(version, order) {
    const { name, customer, orders } = schemas[schemaType]
    const subject = `${topic}-customer`
    await client.register(subject, { schemaType, schema: customer })
    const references = [{ name, subject, version: 1 }]
    await client.register(`${topic}-value`, { schemaType, schema: orders[version], references })
    return new Serializer(client, VALUE, { useLatestVersion: true, validate: true }).serialize(topic, order)
  }

  return {
    encode: schemaType === 'PROTOBUF' ? encodeMessage : encodeWithLatest,
    decode: value => new Deserializer(client, VALUE, { validate: true }).deserialize(topic, value),
  }
}
