// Prints the types of the API's answers from docs/openapi.yaml: one for each schema, and for each inner schema with a title.

const api = require("yaml").parse(require("node:fs").readFileSync("docs/openapi.yaml", "utf8"));

function declare(name, schema) {
  console.log(`export type ${name} = ${typeOf({ ...schema, title: undefined })};`);
  return name;
}

function typeOf(schema) {
  if (schema.title) return declare(schema.title, schema);
  if (schema.$ref) return schema.$ref.split("/").pop();
  if ("const" in schema) return JSON.stringify(schema.const);
  if (schema.enum) return union(schema.enum.map((value) => JSON.stringify(value)));
  const kinds = [schema.type ?? (schema.properties ? "object" : [])].flat();
  const alternatives = schema.oneOf ?? schema.anyOf ?? [];
  const parts = [union(kinds.map((kind) => ofKind(kind, schema))), union(alternatives.map(typeOf)), ...(schema.allOf ?? []).map(typeOf)];
  return parts.filter(Boolean).join(" & ") || "unknown";
}

function union(types) {
  return types.length > 1 ? `(${types.join(" | ")})` : types[0];
}

function ofKind(kind, schema) {
  if (kind === "integer") return "number";
  if (kind === "array") return `Array<${typeOf(schema.items ?? {})}>`;
  if (kind !== "object") return kind;
  if (!schema.properties) return "Record<string, unknown>";
  const member = ([name, inner]) => `  "${name}"${schema.required?.includes(name) ? "" : "?"}: ${typeOf(inner)};\n`;
  return `{\n${Object.entries(schema.properties).map(member).join("")}}`;
}

/** The successful answers of a method, by path. */
function declareAnswers(name, method) {
  const members = [];
  for (const [path, operations] of Object.entries(api.paths)) {
    const successes = Object.entries(operations[method]?.responses ?? {}).filter(([status]) => status.startsWith("2"));
    const types = successes.flatMap(([, response]) => response.content?.["application/json"]?.schema ?? []).map(typeOf);
    const key = path.includes("{") ? `[path: \`${path.slice(1).replace(/{\w+}/g, "${string}")}\`]` : `"${path.slice(1)}"`;
    if (types.length > 0) members.push(`  ${key}: ${union(types)};\n`);
  }
  console.log(`export interface ${name} {\n${members.join("")}}`);
}

console.log("// `make check-page` generates this file from docs/openapi.yaml.");
for (const [name, schema] of Object.entries(api.components.schemas)) declare(name, schema);
declareAnswers("Reads", "get");
declareAnswers("Writes", "post");
