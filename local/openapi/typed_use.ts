// Bodies and answers that the types from openapi-typescript must allow. `make check-openapi` compiles them.

import type { operations } from "./muster";

type Body<Name extends "postRequest" | "postBatch" | "postOps"> = operations[Name]["requestBody"]["content"]["application/json"];
type Conflict = operations["postRequest"]["responses"][409]["content"]["application/problem+json"];
type ItemResult = operations["postBatch"]["responses"][200]["content"]["application/json"]["results"][number];
type Request = operations["getRequest"]["responses"][200]["content"]["application/json"];

const grant: Body<"postRequest"> = { action: "grant", subject_id: "ann", target_key: "billing-db", attributes: { role: "reader" } };

const change: Body<"postRequest"> = {
  action: "change",
  change: {
    edits: [{ path: "apps/shop.yaml", at: ["containers", { name: "web" }, "tag"], set: "v3" }],
    files: [{ path: "apps/new.yaml", content: "replicas: 1\n" }],
  },
};

export const batch: Body<"postBatch"> = { requests: [{ ...grant, idempotency_key: "1" }, { ...change, idempotency_key: "2" }] };

export const pause: Body<"postOps"> = { action: "pause", partition: "default", reason: "an incident" };

// @ts-expect-error: the API has no such action.
export const mistake: Body<"postRequest"> = { ...grant, action: "give" };

export function isGranted(conflict: Conflict): boolean {
  return conflict.conflict === "already_so" && conflict.type === "/problems/binding-held" && conflict.binding?.status === "ACTIVE";
}

export function isDone(result: ItemResult): boolean {
  return result.problem?.conflict === "already_so" && !result.problem.unknown_subject;
}

export function approversIfMerged(request: Request): string[] | undefined {
  return request.status === "MERGED" ? request.approvers : undefined;
}
