// Validates the calls that the stand-in for GitHub has recorded, and its answers, by GitHub's published schemas.
// The argument is the folder with `node_modules` and `calls`.

import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";

const folder = resolve(process.argv[2]);
const installed = createRequire(join(folder, "package.json"));
const Ajv = installed("ajv");
const graphql = installed("graphql");
const published = (path) => readFileSync(join(folder, "node_modules/@octokit", path), "utf8");

/** GitHub's own service, and the oldest Enterprise Server that Muster supports. */
const SERVERS = ["api.github.com", "ghes-3.17"];
/** Any route can give these errors, although the description lists them only for some. */
const GENERAL_ERRORS = [301, 401, 403, 404, 500, 502];
/** Muster does not read these answers, so the stand-in leaves out most of them. */
const UNREAD = ["pulls/get", "pulls/request-reviewers", "issues/add-labels"];

/** OpenAPI 3.0 as JSON Schema. An object may have only its described members, unless it is one part of an `allOf`. */
function strict(schema, { isPart = false } = {}) {
  const { nullable, ...result } = schema;
  if (result.properties) {
    result.properties = Object.fromEntries(Object.entries(result.properties).map(([name, one]) => [name, strict(one)]));
    if (!isPart && Object.keys(result.properties).length > 0) result.additionalProperties ??= false;
  }
  if (result.items) result.items = strict(result.items);
  if (typeof result.additionalProperties === "object") result.additionalProperties = strict(result.additionalProperties);
  for (const word of ["oneOf", "anyOf", "allOf"].filter((word) => result[word])) {
    result[word] = result[word].map((one) => strict(one, { isPart: word === "allOf" }));
  }
  if (result.$ref) result.$ref = `${isPart ? "part" : "whole"}-${result.$ref.split("/").at(-1)}`;
  return nullable ? { anyOf: [{ type: "null" }, result] } : result;
}

/** Returns a function that lists the problems of a REST call. */
function restChecker(server) {
  const api = JSON.parse(published(`openapi/generated/${server}.json`));
  const ajv = new Ajv({ strict: false, validateFormats: false, validateSchema: false });
  for (const [name, schema] of Object.entries(api.components.schemas)) {
    ajv.addSchema(strict(schema), `whole-${name}`).addSchema(strict(schema, { isPart: true }), `part-${name}`);
  }
  const followed = (object) => object?.$ref?.split("/").slice(1).reduce((at, name) => at[name], api) ?? object;
  const compiled = new Map();
  const problems = (what, schema, value) => {
    if (!schema) return value === null ? [] : [`${what} is not described`];
    if (!compiled.has(schema)) compiled.set(schema, ajv.compile(strict(schema)));
    const validate = compiled.get(schema);
    return validate(value) ? [] : validate.errors.slice(0, 4).map((one) => `${what}${one.instancePath} ${one.message} ${JSON.stringify(one.params)}`);
  };
  const ofBody = (described) => followed(described)?.content?.["application/json"]?.schema;
  const generalError = { $ref: "basic-error" };
  // A route with more fixed text wins. Only the name of a branch or reference may contain slashes.
  const fixed = (template) => template.replace(/{\w+}/g, "").length;
  const routes = Object.keys(api.paths)
    .sort((one, other) => fixed(other) - fixed(one))
    .map((template) => [new RegExp(`^${template.replace(/{(ref|branch)}/, ".+").replace(/{[\w-]+}/g, "[^/]+")}$`), api.paths[template]]);

  return ({ method, path, query, body, status, answer }) => {
    // GitHub's redirect after a rename leads to this form, which the description does not list.
    const named = `/${path}`.replace(/^\/repositories\/\d+/, "/repos/owner/name");
    const operation = routes.find(([pattern, item]) => pattern.test(named) && item[method.toLowerCase()])?.[1][method.toLowerCase()];
    if (!operation) return ["there is no such route"];
    const found = Object.entries(query).flatMap(([name, value]) => {
      const parameter = operation.parameters?.map(followed).find((one) => one.in === "query" && one.name === name);
      return problems(`the parameter ${name}`, parameter?.schema, parameter?.schema.type === "integer" ? Number(value) : value);
    });
    const isEmpty = body === null || isDeepStrictEqual(body, {});
    if (!isEmpty || operation.requestBody?.required) found.push(...problems("the body", ofBody(operation.requestBody), body));
    const described = operation.responses[status];
    if (!described && !GENERAL_ERRORS.includes(status)) return [...found, `the status ${status} is not described`];
    if (UNREAD.includes(operation.operationId)) return found;
    return [...found, ...problems(`the answer ${status}`, ofBody(described) ?? (status >= 300 && status !== 302 ? generalError : undefined), answer)];
  };
}

/** Returns a function that lists the problems of a GraphQL call. It runs the query on the recorded answer, which must come out unchanged. */
function graphqlChecker() {
  const schema = graphql.buildSchema(published("graphql-schema/schema.graphql"), { assumeValid: true });
  const documents = new Map();
  const typeResolver = (value, _context, info, type) => {
    const fragment = info.fieldNodes[0].selectionSet.selections.find((one) => one.typeCondition);
    return value.__typename ?? fragment?.typeCondition.name.value ?? schema.getPossibleTypes(type)[0].name;
  };
  return ({ body, status, answer }) => {
    if (!documents.has(body.query)) {
      const document = graphql.parse(body.query);
      documents.set(body.query, [document, graphql.validate(schema, document)]);
    }
    const [document, invalid] = documents.get(body.query);
    if (invalid.length > 0) return invalid.map((error) => error.message);
    const fieldResolver = (source, _arguments, _context, info) => source[info.path.key];
    const result = graphql.executeSync({ schema, document, variableValues: body.variables, rootValue: answer.data ?? {}, fieldResolver, typeResolver });
    if (result.errors) return result.errors.map((error) => error.message);
    if (status !== 200) return GENERAL_ERRORS.includes(status) ? [] : [`the status is ${status}`];
    if (!answer.data) return answer.errors?.length > 0 ? [] : ["the answer has neither data nor errors"];
    return isDeepStrictEqual(JSON.parse(JSON.stringify(result.data)), answer.data) ? [] : ["the answer has other fields than the query"];
  };
}

const files = readdirSync(join(folder, "calls"));
const lines = files.flatMap((file) => readFileSync(join(folder, "calls", file), "utf8").split("\n").filter(Boolean));
const calls = lines.map((line) => JSON.parse(line));
const isGraphql = (call) => call.path === "/api/graphql";
const checkers = [["GraphQL", graphqlChecker(), calls.filter(isGraphql)]];
checkers.push(...SERVERS.map((server) => [server, restChecker(server), calls.filter((call) => !isGraphql(call))]));

const found = new Set(calls.length > 0 ? [] : ["the stand-in has recorded no call"]);
for (const [name, check, some] of checkers) {
  for (const call of some) {
    const what = isGraphql(call) ? call.body.query.split("(")[0] : `${call.method} ${call.path.replace(/[0-9a-f]{32,}/g, "ID")}`;
    for (const problem of check(call)) found.add(`${name}: ${what}: ${problem}`);
  }
  // A checker that accepts everything would prove nothing.
  const good = some.find((call) => call.status === 200 && !call.path.includes("/pulls/") && !Array.isArray(call.answer) && !call.answer.errors);
  const added = (object) => ({ ...object, unheardOf: 1 });
  const bad = good && { ...good, answer: isGraphql(good) ? { data: added(good.answer.data) } : added(good.answer) };
  if (bad && check(bad).length === 0) found.add(`${name}: an answer with an unknown member is accepted`);
}
for (const problem of found) console.error(problem);
console.log(`test-github: ${calls.length} calls validated, ${found.size} problems`);
process.exit(found.size > 0 ? 1 : 0);
