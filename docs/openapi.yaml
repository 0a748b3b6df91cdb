openapi: 3.1.0
info:
  title: Muster
  version: "1"
  summary: Gathers approved change requests and lands them on a Git repository as one merge request per round.
  license:
    name: Apache-2.0
    identifier: Apache-2.0
  description: |
    A request is a change, a grant or a revoke. A **change** sets values in files, such as the tag of an image. A **grant** gives a
    person (the subject) access to a target, and a **revoke** takes it away. The request waits until a round
    claims it into a batch. The batch ends with its merge request. The request is MERGED when its change is on the target branch.

    In a partition without **rules**, each caller may change values, and only operators grant and revoke. In a partition with rules,
    a rule must allow the request. If the rule needs approval, the request is a **proposal** until its last approval.

    The **caller** is the name of an API token, `sub` of a JWT, or the ARN of an IAM signature. A caller is an operator if its API
    token has `operator = true`, or if the configured claim holds the configured value.
    A caller sees the requests, proposals and accesses that it asked for. A signed-in person also
    sees those whose subject they are. An owner sees those of the targets that they own, a reader those of the partition, and an
    operator all. A caller who may send a revoke can read it by its id. For other callers they do not exist.

    **Ids** are strings, even if they look like numbers. **Times** are RFC 3339 in UTC with microseconds, from the database's
    clock. **Lists** begin with the newest entry; accesses are sorted by person and target. To read the next page, pass
    `next_cursor` as `cursor`. On the last page it is null.

    **Errors** are RFC 9457 problems. Compare `type`, which never changes, not `title` or `detail`. `detail` says what happened,
    what it means and what to do. Answers with 503 have `Retry-After` in seconds. After this time, you can send the same request
    again with the same Idempotency-Key. Muster does it only once.

    API Gateway itself answers `{"message"}`, without `Retry-After`: 401 or 403 if its authorizer refuses the caller, 404 for
    unknown routes, 429 above the stack's rate limit, and 500 or 503 if the function is throttled or timed out. After 429, 500 or
    503, you can send the same request again with the same Idempotency-Key.

    Only `muster serve` has the route `GET /metrics`.
servers:
  - url: http://127.0.0.1:8080
    description: muster serve
  - url: https://{api}.execute-api.{region}.amazonaws.com
    variables:
      api: { default: abcdefghij, description: The output ApiId of the stack }
      region: { default: eu-west-1 }
security:
  - token: []
  - signature: []
paths:
  /requests:
    post:
      operationId: postRequest
      summary: Request a change
      parameters:
        - name: Idempotency-Key
          in: header
          required: true
          description: >-
            Choose a new key for each request, and send the same key when you repeat that request. Muster removes one pair of
            double quotes around the key. It remembers the key for seven days, and until the request has ended.
            A key also keeps a 409 other than `try_later`.
          schema: { type: string, minLength: 1, maxLength: 255, pattern: "^[!-~]([ -~]*[!-~])?$" }
          example: 0d3f6a52-billing-alice
      requestBody:
        required: true
        description: At most 262,144 bytes. Muster ignores the Content-Type.
        content:
          application/json:
            schema: { $ref: "#/components/schemas/NewRequest" }
            examples:
              grant:
                value: { subject_id: alice@example.com, target_key: billing-db, action: grant, attributes: { role: reader }, approval_ref: CHG-1001 }
              ownFiles:
                value:
                  subject_id: dana@example.com
                  target_key: warehouse
                  action: grant
                  expires_at: "2099-12-31T23:00:00+01:00"
                  change: { files: [{ path: access/warehouse/dana.yaml, content: "role: reader\n", base: absent }] }
              revoke:
                value: { subject_id: alice@example.com, target_key: billing-db, action: revoke }
      responses:
        "201":
          description: Admitted. The request waits for a round.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Admitted" }
        "200":
          description: >-
            Muster admitted the same request before under this key, and `status` is the current one. Or a revoke has met
            another revoke, or has only ended an open proposal. A repeated call gets the same id.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Admitted"
                  - $ref: "#/components/schemas/RevokedProposal"
        "202":
          description: The request needs approval. It is a proposal until its last approval.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Proposed" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "409":
          description: >-
            The state of the access, the target or the partition does not allow the request. Muster wrote nothing, and you can use
            the key again.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/BindingHeld"
                  - $ref: "#/components/schemas/SeatsExhausted"
                  - $ref: "#/components/schemas/StaleSequence"
                  - $ref: "#/components/schemas/PlaceHeld"
                  - $ref: "#/components/schemas/TargetClosed"
                  - $ref: "#/components/schemas/PartitionClosed"
                  - $ref: "#/components/schemas/Overtaken"
                  - $ref: "#/components/schemas/ProposalOpen"
                  - $ref: "#/components/schemas/ProposalEnded"
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
        "422":
          description: The key belongs to another request, or no operator has set up the target and this installation refuses such targets.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/IdempotencyKeyReused"
                  - $ref: "#/components/schemas/UnknownTarget"
        "429":
          description: >-
            The caller has reached the limit of waiting grants in the partition, or of open proposals. Muster wrote nothing.
            Send the request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooManyWaiting" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503":
          description: Not possible now. Send the same request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/PartitionNotConfigured"
                  - $ref: "#/components/schemas/RulesUnconfirmed"
                  - $ref: "#/components/schemas/TryAgain"
                  - $ref: "#/components/schemas/Unavailable"
    get:
      operationId: listRequests
      summary: Requests, newest first
      description: Only those that the caller may see. An owner gets the requests of other persons with `target` or `search`.
      parameters:
        - name: id
          in: query
          description: >-
            The beginning or the end of an id; ends are compared for the newest 50,000. It can be combined only with `limit`, and
            the list has one page. The answer is 400 if 1,000 ids or more match.
          schema: { type: string, pattern: "^[0-9a-f-]{4,36}$" }
        - name: view
          in: query
          description: "`mine`: only the requests that the caller sent, and those whose subject the caller is. The default is `all`."
          schema: { type: string, enum: [mine, all] }
        - name: search
          in: query
          description: >-
            A part of the subject or the target. Letter case does not count. One call searches 5,000 requests, so a page may be short or
            empty although `next_cursor` is set.
          schema: { type: string, maxLength: 128 }
        - name: text
          in: query
          description: As `search`, but also a part of the requester, a file, a key, or an old or new value. Not with `break_glass`.
          schema: { type: string, maxLength: 128 }
        - name: subject
          in: query
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: target
          in: query
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: status
          in: query
          schema: { $ref: "#/components/schemas/RequestStatus" }
        - name: adopted
          in: query
          description: Leaves out the grants that stand for adopted accesses, and the records of edits by hand.
          schema: { type: string, enum: ["false"] }
        - name: break_glass
          in: query
          description: Only break-glass requests, of the newest 1,000. An owner needs no `target`.
          schema: { type: string, enum: ["true"] }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { $ref: "#/components/schemas/OperationId" }
        - $ref: "#/components/parameters/Limit"
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [requests, next_cursor]
                properties:
                  requests:
                    type: array
                    items: { $ref: "#/components/schemas/Request" }
                  next_cursor:
                    anyOf: [{ $ref: "#/components/schemas/OperationId" }, { type: "null" }]
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /requests/batch:
    post:
      operationId: postBatch
      summary: Request many changes in one call
      description: |
        Each item has the members of `POST /requests` and its own `idempotency_key`, and gets its own answer. One transaction
        admits all items for one target, in their order. Items do not depend on each other, with one exception: a second item for
        the same access finds the access held by the first. If you lose the answer, send the same call again: Muster answers 200
        for items that it has admitted. A refused item stays refused if Muster has accepted a later item for its access. Muster works
        on a call for at most eight seconds. It answers 503 for items that it did not reach in this time.
      requestBody:
        required: true
        description: At most 4,194,304 bytes; each item at most 262,144.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [requests]
              properties:
                dry_run: { type: boolean, description: "Each item gets its answer, and nothing is stored. New ids in the answer name nothing." }
                requests:
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items: { $ref: "#/components/schemas/NewBatchItem" }
            examples:
              two:
                value:
                  requests:
                    - { idempotency_key: b-1, subject_id: erin@example.com, target_key: billing-db, action: grant }
                    - { idempotency_key: b-2, subject_id: frank@example.com, target_key: billing-db, action: grant }
      responses:
        "200":
          description: >-
            One answer for each item, in the same order. Check each `http_status`. If the errors of all items exceed the limit of
            an answer (5 MiB), each item has only its first error.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [idempotency_key, http_status]
                      properties:
                        idempotency_key:
                          description: Key of the item; null if it had none.
                          type: [string, "null"]
                        http_status: { type: integer, enum: [200, 201, 202, 400, 403, 409, 413, 422, 429, 500, 503] }
                        request:
                          oneOf:
                            - $ref: "#/components/schemas/Admitted"
                            - $ref: "#/components/schemas/Proposed"
                            - $ref: "#/components/schemas/RevokedProposal"
                        problem: { $ref: "#/components/schemas/Problem" }
                        retry_after_s:
                          description: Seconds to wait, with 503.
                          type: integer
                          minimum: 1
                  afterwards: { $ref: "#/components/schemas/Afterwards", description: "Only for a dry run of one grant that changes an access which the caller may read." }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
  /requests/{operation_id}:
    parameters:
      - name: operation_id
        in: path
        required: true
        schema: { $ref: "#/components/schemas/OperationId" }
    get:
      operationId: getRequest
      summary: Read a request
      parameters:
        - { name: view, in: query, description: "`withdrawal` adds `brings_back`.", schema: { enum: [withdrawal] } }
      responses:
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "200":
          description: The request.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Request" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
    delete:
      operationId: deleteRequest
      summary: Withdraw a request
      description: >-
        Muster withdraws a waiting request at once. If the request is in a batch, Muster notes the wish, and makes the batch
        again without it. If the merge comes first, the request is MERGED. Muster then revokes the access by itself, unless the request
        changed an existing access. For a FAILED grant, Muster also notes the wish. The next sweep closes the grant unless its
        change is on the target branch. With `may_return`, the request stays CLOSED, and its value does not return.
        Only the caller who sent the request and operators can withdraw it. In a partition with
        rules, only operators can withdraw a revoke.
      responses:
        "200":
          description: Withdrawn.
          content:
            application/json:
              schema: { anyOf: [{ $ref: "#/components/schemas/Request" }, { $ref: "#/components/schemas/RequestState" }] }
        "202":
          description: Muster noted the wish.
          content:
            application/json:
              schema: { anyOf: [{ $ref: "#/components/schemas/Request" }, { $ref: "#/components/schemas/RequestState" }] }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409":
          description: The request has ended.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/RequestEnded" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503":
          description: Not possible now. Send the same request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/TryAgain"
                  - $ref: "#/components/schemas/Unavailable"
  /proposals:
    get:
      operationId: listProposals
      summary: Requests that need or needed approval, newest first
      parameters:
        - name: id
          in: query
          description: >-
            The beginning or the end of an id; ends are compared for the newest 50,000. It can be combined only with `limit`, and
            the list has one page. The answer is 400 if 1,000 ids or more match.
          schema: { type: string, pattern: "^[0-9a-f-]{4,36}$" }
        - name: view
          in: query
          description: >-
            `mine`: the caller sent the proposal, or is its subject. `inbox`: the caller may decide it now. `all`: the caller may
            see it. The default is `all`.
          schema: { enum: [mine, inbox, all] }
        - name: status
          in: query
          schema: { $ref: "#/components/schemas/ProposalStatus" }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { $ref: "#/components/schemas/ProposalId" }
        - $ref: "#/components/parameters/Limit"
      responses:
        "200":
          description: A page. It may be short or empty although `next_cursor` is set, because one call does limited work.
          content:
            application/json:
              schema:
                type: object
                required: [proposals, next_cursor]
                properties:
                  proposals:
                    type: array
                    items: { $ref: "#/components/schemas/Proposal" }
                  next_cursor: { $ref: "#/components/schemas/TextOrNull" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /proposals/{proposal_id}:
    parameters:
      - name: proposal_id
        in: path
        required: true
        schema: { $ref: "#/components/schemas/ProposalId" }
    get:
      operationId: getProposal
      summary: Read a proposal
      responses:
        "200":
          description: The proposal.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Proposal" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
    delete:
      operationId: deleteProposal
      summary: Withdraw a proposal
      description: The caller who sent it, its subject and operators can withdraw it.
      responses:
        "200":
          description: Withdrawn.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Proposal" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409":
          description: The proposal has ended.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/ProposalEnded" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /proposals/{proposal_id}/decisions:
    parameters:
      - name: proposal_id
        in: path
        required: true
        schema: { $ref: "#/components/schemas/ProposalId" }
    post:
      operationId: postDecision
      summary: Approve or deny a proposal
      description: >-
        Only a signed-in person whom the rule names as an approver, or whose token has such a group, can decide, and only once.
        The requester and the subject cannot.
        One denial ends the proposal. The last approval admits the request in the same transaction.
      requestBody:
        required: true
        description: At most 262,144 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [verdict, hash]
              properties:
                verdict: { $ref: "#/components/schemas/Verdict" }
                hash:
                  description: "`hash` of the proposal, as the person has read it."
                  type: string
                  pattern: "^[0-9a-f]{64}$"
                comment: { type: [string, "null"], maxLength: 1000 }
      responses:
        "200":
          description: The decision is stored. If Muster could not admit the request after the last approval, the status is REFUSED.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Proposal" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409":
          description: Muster stored no decision.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/ProposalEnded"
                  - $ref: "#/components/schemas/AlreadyDecided"
                  - $ref: "#/components/schemas/OtherContent"
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503":
          description: Not possible now. Send the same request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/RulesUnconfirmed"
                  - $ref: "#/components/schemas/TryAgain"
                  - $ref: "#/components/schemas/Unavailable"
  /promotions/{promotion_id}:
    parameters:
      - name: promotion_id
        in: path
        required: true
        description: The whole id, or its last 8 characters.
        schema: { type: string }
    get:
      operationId: getPromotion
      summary: Read a promotion
      description: It lists the services whose proposals or requests the caller may read, and the merged ones whose files the caller may read.
      responses:
        "200":
          description: The promotion.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Promotion" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /promotions/{promotion_id}/decisions:
    parameters:
      - name: promotion_id
        in: path
        required: true
        description: The whole id, or its last 8 characters.
        schema: { type: string }
    post:
      operationId: postPromotionDecision
      summary: Approve or deny a promotion
      description: >-
        The decision counts for each service that the caller may decide. The services that it completes are admitted together, up to 100 at a time.
      requestBody:
        required: true
        description: At most 262,144 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [verdict, hash]
              properties:
                verdict: { $ref: "#/components/schemas/Verdict" }
                hash:
                  description: "`hash` of the promotion, as the person has read it."
                  type: string
                  pattern: "^[0-9a-f]{64}$"
                comment: { type: [string, "null"], maxLength: 1000 }
      responses:
        "200":
          description: The promotion. A service for which the decision was not stored keeps `may_decide`.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Promotion" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409":
          description: Muster stored no decision.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/ProposalEnded"
                  - $ref: "#/components/schemas/AlreadyDecided"
                  - $ref: "#/components/schemas/OtherContent"
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503":
          description: Not possible now. Send the same request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/RulesUnconfirmed"
                  - $ref: "#/components/schemas/TryAgain"
                  - $ref: "#/components/schemas/Unavailable"
  /holds:
    get:
      operationId: listHolds
      summary: The places that are held against jobs
      description: With rules, a caller sees the holds in the files that it may change. Readers and operators see all.
      responses:
        "200":
          description: The holds in force.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Holds" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /holds/{operation_id}:
    delete:
      operationId: deleteHold
      summary: Release the places that a request holds
      description: Operators can release a hold. With rules, so can each caller who could set it without an approval, or approve it alone. Without rules, so can its sender.
      parameters:
        - name: operation_id
          in: path
          required: true
          schema: { $ref: "#/components/schemas/OperationId" }
        - name: reason
          in: query
          description: For the audit.
          schema: { type: string, maxLength: 1000 }
      responses:
        "200":
          description: The holds that have ended.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Holds" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /values:
    get:
      operationId: listValues
      summary: The present value of each key that Muster has changed or found
      description: With rules, a caller sees the files whose changes it may ask for or approve. Readers and operators see all.
      parameters:
        - { name: search, in: query, description: A part of the file or the key., schema: { type: string } }
        - { name: value, in: query, description: A part of the present value., schema: { type: string } }
        - { name: cursor, in: query, description: "`next_cursor` of the page before.", schema: { type: integer, minimum: 1, maximum: 4294967295 } }
        - { name: limit, in: query, description: A page also ends at 3 MB., schema: { type: integer, minimum: 1, maximum: 10000, default: 50 } }
      responses:
        "200":
          description: One page of rows.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/ValuePage" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /values/history:
    get:
      operationId: getValueHistory
      summary: The newest 1,000 merged changes of a file
      description: For the old path of a moved file, the problem `not-found` has the new path in `moved_to`.
      parameters:
        - { name: path, in: query, required: true, schema: { type: string, minLength: 1 } }
        - { name: key, in: query, description: "Such as `image.tag`. Without it: all keys.", schema: { type: string } }
        - { name: document, in: query, description: Of a YAML file with several., schema: { type: string } }
        - { name: target, in: query, description: Selects the repository and the branch., schema: { $ref: "#/components/schemas/RelationshipId" } }
        - { name: cursor, in: query, description: "`next_cursor` of the page before.", schema: { type: integer, minimum: 1, maximum: 4294967295 } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 50 } }
      responses:
        "200":
          description: One page of changes.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/HistoryPage" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /values/commits:
    get:
      operationId: listHandCommits
      summary: The commits that have changed values without Muster, the newest first
      description: One call reads the commits of 5,000 changed keys. So a page may be short or empty although more follow.
      parameters:
        - { name: text, in: query, description: "The beginning of a commit, or a part of its author, a file, a key or a value.", schema: { type: string } }
        - { name: since, in: query, description: Only commits that Muster has found since then., schema: { type: string, format: date-time } }
        - { name: cursor, in: query, description: "`next_cursor` of the page before.", schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 50 } }
      responses:
        "200":
          description: One page of commits.
          content:
            application/json:
              schema:
                type: object
                required: [commits, next_cursor]
                properties:
                  commits: { type: array, items: { $ref: "#/components/schemas/HandCommit" } }
                  next_cursor: { $ref: "#/components/schemas/TextOrNull" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /values/rollback:
    get:
      operationId: planRollback
      summary: The change that undoes the newest change of a file or a service, or one request
      description: It changes nothing. Send the change by `POST /requests` with `hold`. The query has either `path`, `request`, or `service` with `environment`.
      parameters:
        - { name: path, in: query, schema: { type: string, minLength: 1 } }
        - { name: key, in: query, description: "Such as `image.tag`. Without it: all keys.", schema: { type: string } }
        - { name: document, in: query, description: Of a YAML file with several., schema: { type: string } }
        - { name: target, in: query, description: Selects the repository and the branch., schema: { $ref: "#/components/schemas/RelationshipId" } }
        - { name: to, in: query, description: "Not with `request`: a value of the history, or `commit:` and the id of one of its commits.", schema: { type: string } }
        - { name: idempotency_key, in: query, description: "If the caller has sent this rollback with this key, the answer has that change again.", schema: { type: string } }
        - { name: request, in: query, schema: { $ref: "#/components/schemas/OperationId" } }
        - { name: service, in: query, description: "As `GET /values` names it.", schema: { type: string } }
        - { name: environment, in: query, description: "Of `service`. Without a region, it means all its regions.", schema: { type: string } }
      responses:
        "200":
          description: The change.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Rollback" }
        "409":
          description: A commit by hand allows two readings.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TwoReadings" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /offers:
    get:
      operationId: listOffers
      summary: What the caller may ask for
      description: >-
        The open targets that the caller may ask for, owns or reads, sorted by name. The list includes targets that a rule names
        exactly and that no request has used yet.
      parameters:
        - name: view
          in: query
          description: "`review`: only the targets that the caller owns or reads, each with `owners` and `access_count`."
          schema: { type: string, enum: [all, review], default: all }
        - name: search
          in: query
          description: A part of the target's name. Letter case does not count.
          schema: { type: string, maxLength: 128 }
        - name: target
          in: query
          description: One target, instead of `search`. The answer has it also if it is closed, or if the caller may only revoke.
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: subject
          in: query
          description: The person for whom the caller wants to ask. Without it, `may_revoke` is about the caller's own access.
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { type: string, pattern: "^[0-9a-f]+$" }
        - $ref: "#/components/parameters/Limit"
      responses:
        "200":
          description: A page. It may be short or empty although `next_cursor` is set, because one call does limited work.
          content:
            application/json:
              schema:
                type: object
                required: [offers, next_cursor]
                properties:
                  offers:
                    type: array
                    items: { $ref: "#/components/schemas/Offer" }
                  next_cursor: { $ref: "#/components/schemas/TextOrNull" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /repositories:
    get:
      operationId: listRepositories
      summary: The repository and the branch of each partition
      description: Requests, proposals, accesses, holds and values name their `partition`. This list gives its repository.
      parameters:
        - name: target
          in: query
          description: Also say where the requests for this target go.
          schema: { $ref: "#/components/schemas/RelationshipId" }
      responses:
        "200":
          description: All partitions, by name.
          content:
            application/json:
              schema:
                type: object
                required: [partitions]
                properties:
                  partitions:
                    type: array
                    items:
                      type: object
                      title: RepositoryPart
                      required: [partition, repository, branch, folders, has_accesses, target_key]
                      properties:
                        partition: { type: string }
                        repository: { type: string }
                        branch: { type: string }
                        folders: { type: array, items: { type: string }, description: What requests may change. Empty if the partition is closed. }
                        former_names: { type: array, items: { type: string }, description: The names that the repository had before it was renamed. }
                        is_removed: { type: boolean, description: An operator has removed the partition. It takes no requests. }
                        has_accesses: { type: boolean }
                        target_key: { type: string, description: The target of changes on this branch that have no other one. }
                  forge_url: { type: string, description: The address by which Muster reaches the forge. }
                  target:
                    type: object
                    required: [partition, is_new]
                    properties:
                      partition: { type: string }
                      is_new: { type: boolean, description: Its first request would create it. }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /me:
    get:
      operationId: getMe
      summary: The caller, as Muster knows it
      responses:
        "200":
          description: The caller.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Me" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /accesses:
    get:
      operationId: listAccesses
      summary: Who has access to what, now or at an earlier time
      description: |
        Sorted by person, then by target. The list has only those that the caller may see. An owner gets the accesses of other
        persons with `target` or `subject`. An access is listed until its revoke is merged.

        With `Accept: text/csv` or `format=csv` the answer is a table for spreadsheets, with up to 10,000 accesses. If there are
        more, the last line says so and contains the `cursor` of the rest. `muster accesses --csv` gets all.
        For each item of `behind`, a line below the accesses begins with `NOT UP TO DATE`, and for each of `gaps` with `NOT COMPLETE`.

        With `since` or `until`, each grant that was in force during that period is an entry, from `since` to `ended_at`. So one access can have several.
        Their table has the further column `ended_at (UTC)`.
      parameters:
        - name: subject
          in: query
          description: The name `subject_id` is accepted, too.
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: target
          in: query
          description: The name `target_key` is accepted, too.
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: status
          in: query
          description: For a period, ACTIVE also finds the roles that are CLOSED at its end.
          schema: { $ref: "#/components/schemas/AccessStatus" }
        - name: partition
          in: query
          schema: { $ref: "#/components/schemas/PartitionKey" }
        - name: expires_before
          in: query
          description: Only accesses that end before this time. A day means its beginning in UTC.
          schema: { type: string }
          example: "2027-01-31"
        - name: at
          in: query
          description: >-
            The accesses at this time. A day means its end in UTC. Muster keeps the history of all accesses for ever. Of the
            `attributes` of a grant that has ended, it keeps only the role.
          schema: { type: string }
          example: "2026-03-01T12:00:00Z"
        - name: since
          in: query
          description: The start of a period, in place of `at`. A day means its beginning in UTC.
          schema: { type: string }
        - name: until
          in: query
          description: The first moment after a period. A day means its end in UTC.
          schema: { type: string }
        - name: format
          in: query
          schema: { enum: [json, csv] }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { type: string, pattern: "^[0-9a-f]+$" }
        - name: limit
          in: query
          description: A table can have up to 10,000, which is also its default.
          schema: { type: integer, minimum: 1, maximum: 100, default: 50 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [accesses, next_cursor]
                properties:
                  accesses:
                    type: array
                    items: { $ref: "#/components/schemas/Access" }
                  next_cursor: { type: [string, "null"] }
                  behind:
                    description: The partitions in which unread commits may have changed accesses. Omitted if there is none.
                    type: array
                    items: { $ref: "#/components/schemas/Behind" }
                  is_partial: { type: boolean, description: The caller may not read each access that could fit the query. Otherwise omitted. }
                  is_unknown_target: { type: boolean, description: Muster has no record of `target`. Only for a caller who would see all its accesses. }
                  gaps:
                    description: The parts of the wanted time that Muster has not seen. Only on the first page, and omitted if there is none.
                    type: array
                    items: { $ref: "#/components/schemas/Gap" }
                  renamed_to:
                    description: The new name of `target`, if a commit has renamed its file and you may see an access there.
                    type: string
            text/csv:
              schema: { type: string }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /temporary-roles/{operation_id}:
    delete:
      operationId: endTemporaryRole
      summary: End a temporary role now, so that the earlier one returns
      description: >-
        Muster sends the grant that it would send at the expiry. This needs no approval. The caller must have sent each grant of the
        temporary role, or else be an owner or an operator, and not its subject.
      parameters:
        - name: operation_id
          in: path
          required: true
          description: That of the access.
          schema: { $ref: "#/components/schemas/OperationId" }
        - { name: reason, in: query, description: For the audit., schema: { type: string, maxLength: 1000 } }
      responses:
        "200":
          description: The earlier role is returning already, by this request.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Admitted" }
        "201":
          description: The request by which the earlier role returns.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Admitted" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409":
          description: Another request for the access has not ended, or its partition is closed.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/BindingHeld"
                  - $ref: "#/components/schemas/PartitionClosed"
        "500": { $ref: "#/components/responses/InternalError" }
        "503":
          description: Not possible now. Send the same request again later.
          headers:
            Retry-After: { $ref: "#/components/headers/RetryAfter" }
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/TryAgain"
                  - $ref: "#/components/schemas/Unavailable"
  /reviews:
    get:
      operationId: listReviews
      summary: The accesses whose review is due, by target and person
      parameters:
        - name: view
          in: query
          description: "`inbox`: those that the caller may decide. `all`: those that it may see as an owner, a reader or an operator."
          schema: { enum: [inbox, all], default: inbox }
        - name: target
          in: query
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { type: string, pattern: "^[0-9a-f]+$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 100, default: 50 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [reviews, next_cursor]
                properties:
                  reviews:
                    type: array
                    items: { $ref: "#/components/schemas/DueReview" }
                  is_forbidden: { type: boolean, description: "Only if the caller may not read the reviews of `target`, whether it exists or not." }
                  lacks_target: { type: boolean, description: "Only if `target` is unknown, has no reviews, or is hidden from the caller." }
                  next_cursor: { type: [string, "null"] }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /reviews/decisions:
    get:
      operationId: listReviewDecisions
      summary: The decisions of reviews, the oldest first
      description: For owners, readers and operators. A page can be empty and still have a `next_cursor`. A table ignores `limit`. If it is not complete, its last line says so.
      parameters:
        - name: format
          in: query
          schema: { enum: [json, csv] }
        - name: target
          in: query
          schema: { $ref: "#/components/schemas/RelationshipId" }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { $ref: "#/components/schemas/OperationId" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 100, default: 50 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [decisions, next_cursor]
                properties:
                  decisions:
                    type: array
                    items: { $ref: "#/components/schemas/ReviewDecision" }
                  next_cursor: { type: [string, "null"] }
            text/csv:
              schema: { type: string }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
    post:
      operationId: postReviewDecisions
      summary: Keep or remove accesses that are due
      description: Only a signed-in person can decide. A removal admits its revoke in the same transaction.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [verdict, accesses]
              properties:
                verdict: { enum: [keep, remove] }
                comment: { type: [string, "null"], maxLength: 1000 }
                accesses:
                  type: array
                  minItems: 1
                  maxItems: 100
                  items:
                    type: object
                    additionalProperties: false
                    required: [subject_id, target_key, version]
                    properties:
                      subject_id: { $ref: "#/components/schemas/RelationshipId" }
                      target_key: { $ref: "#/components/schemas/RelationshipId" }
                      version: { type: integer, minimum: 0, description: As `GET /reviews` has shown it. }
      responses:
        "200":
          description: One result for each access, in their order. Only `kept` and `removed` store a decision.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [subject_id, target_key, result]
                      properties:
                        subject_id: { $ref: "#/components/schemas/RelationshipId" }
                        target_key: { $ref: "#/components/schemas/RelationshipId" }
                        result:
                          enum: [kept, removed, changed, not_due, own_access, not_a_reviewer, locked_out, rules_stale, not_removed, preempted]
                        refusal: { type: string, description: Why the access got no decision. }
                        kept_by: { type: string, description: "Only with `not_due`: who has kept the access in its last review." }
                        operation_id: { $ref: "#/components/schemas/OperationId" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /batches:
    get:
      operationId: listBatches
      summary: Batches, newest first
      parameters:
        - name: status
          in: query
          schema: { $ref: "#/components/schemas/BatchStatus" }
        - name: partition
          in: query
          schema: { $ref: "#/components/schemas/PartitionKey" }
        - name: cursor
          in: query
          description: "`next_cursor` of the previous page."
          schema: { $ref: "#/components/schemas/BatchId" }
        - $ref: "#/components/parameters/Limit"
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [batches, next_cursor]
                properties:
                  batches:
                    type: array
                    items: { $ref: "#/components/schemas/Batch" }
                  next_cursor:
                    anyOf: [{ $ref: "#/components/schemas/BatchId" }, { type: "null" }]
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /batches/{id}:
    get:
      operationId: getBatch
      summary: A batch and its members
      parameters:
        - name: id
          in: path
          required: true
          schema: { $ref: "#/components/schemas/BatchId" }
      responses:
        "200":
          description: The batch.
          content:
            application/json:
              schema:
                allOf:
                  - $ref: "#/components/schemas/Batch"
                  - type: object
                    required: [members]
                    properties:
                      members:
                        description: In the order of the round. Only the requests that the caller may see.
                        type: array
                        items: { $ref: "#/components/schemas/Member" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "404": { $ref: "#/components/responses/NotFound" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /status:
    get:
      operationId: getStatus
      summary: Waiting requests, active batches and late effects
      parameters:
        - { name: view, in: query, description: "With `queue`, the answer has `lanes`.", schema: { type: string } }
      responses:
        "200":
          description: The state of every partition and of the outbox.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Status" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /ops:
    post:
      operationId: postOps
      summary: Run an action of an operator
      description: |
        Accepts the input of the function `ops`, with the caller as `actor`. The additional action `round` starts a round, as the
        function `claim-round` does. If the state does not allow an action, the answer has the outcome `refused` and a `reason`.
        Callers who are no operators can use only the actions `get`, `try_change`, `try_rollback`, `plan_promotion`, `plan_deploy` and `deploys_at`, and readers also `log`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: true
              required: [action]
              properties:
                action:
                  enum: [status, show, why, plan, get, try_change, try_rollback, plan_promotion, plan_deploy, deploys_at, doctor, trial, list_partitions, list_targets, log, set_partition, set_target, pause, resume,
                         list_rules, set_rules, split_partition, remove_partition, reset_sequence,
                         abort, requeue, unblock, accept, withdraw, recover, reopen, adopt, offboard,
                         unlock, bind, link, unlink, drift, audit, purge, forget, round]
                reason: { type: [string, "null"], description: "Reason for the audit. Actions that write need it." }
                dry_run: { type: [boolean, "null"], description: Show the result without writing. }
                all: { type: [boolean, "null"], description: "For `pause` and `resume`, in place of `partition`: all open partitions." }
                required_checks:
                  description: >-
                    For `set_partition`: the checks that must pass besides those that the forge requires. An empty list allows a merge
                    while no check appears. With null, the forge must require one. A red check stops a merge, unless the list is
                    `["!*"]`. GitLab takes no names.
                  type: [array, "null"]
                  maxItems: 50
                  items: { type: string, minLength: 1, maxLength: 255 }
                message_template: { type: [string, "null"], description: "For `set_partition`: the commit message. Null restores Muster's own." }
                labels:
                  description: "For `set_partition`: the labels of each merge request. Null removes all."
                  anyOf: [{ type: array, maxItems: 20, items: { type: string, minLength: 1, maxLength: 50 } }, { type: string }, { type: "null" }]
                reviewers:
                  description: "For `set_partition`: the accounts, or teams as `acme/platform`, that are asked for a review. Null removes all."
                  anyOf: [{ type: array, maxItems: 15, items: { type: string, minLength: 1, maxLength: 255 } }, { type: string }, { type: "null" }]
                no_access:
                  description: >-
                    For `set_partition`: the folders (with `/` at the end) and files that give no access, and that `offboard` does not
                    search. Null removes all.
                  anyOf: [{ type: array, maxItems: 200, items: { type: string, minLength: 1 } }, { type: string }, { type: "null" }]
                secret_values:
                  description: "For `set_partition`: patterns `KEY` or `FILE:KEY` for the values that Muster must not show. Null removes all."
                  anyOf: [{ type: array, maxItems: 100, items: { type: string, minLength: 1, maxLength: 500 } }, { type: string }, { type: "null" }]
                plain_values:
                  description: "For `set_partition`: patterns `KEY` or `FILE:KEY` for the values that chats, events, commits and proposers may get. Null removes all."
                  anyOf: [{ type: array, maxItems: 100, items: { type: string, minLength: 1, maxLength: 500 } }, { type: string }, { type: "null" }]
                only_values: { type: [boolean, "null"], description: "For `adopt`: records image tags and chart versions, and no accesses." }
                is_one_person: { type: [boolean, "null"], description: "For `link`: confirms names that look like two persons." }
                other_persons:
                  description: "For `offboard`: the probable logins and similar names that belong to somebody else."
                  type: [array, "null"]
                  items: { type: string }
                take_back:
                  description: "For `adopt`: the persons whose entries stay, although their access had ended or they are locked out."
                  type: [array, "null"]
                  items: { type: string }
                end_at_most:
                  description: "For `adopt`: how many of the accesses that the branch does not have may end. The default is 0."
                  type: integer
                  minimum: 0
                require_rules:
                  description: "For `set_partition`: the first partition of a branch accepts no request until that branch has a valid rules file. That always holds if another partition has rules."
                  type: [boolean, "null"]
                generated_paths:
                  description: >-
                    For `set_partition`: the folders (with `/` at the end) and files that others may change on the branch of a batch.
                    Null removes all.
                  anyOf: [{ type: array, maxItems: 30, items: { type: string, minLength: 1 } }, { type: string }, { type: "null" }]
                apply_checks:
                  description: >-
                    For `set_partition`: the checks on the target branch that apply its files, each as `PATHS=CHECK`, such as
                    `apps/{app}/**=argocd/{app}`. Null removes all.
                  anyOf: [{ type: array, maxItems: 50, items: { type: string, minLength: 3 } }, { type: string }, { type: "null" }]
                freeze_windows:
                  description: >-
                    For `set_partition`: the parts of each week in which rounds claim only revokes, returns to an earlier role and the holds of an incident, such as `Fri 16:00-Mon 08:00`,
                    `Sat-Sun` or `Mon-Fri 18:00-08:00`. They replace the present windows, and null removes them.
                  anyOf: [{ type: array, items: { type: string } }, { type: string }, { type: "null" }]
                freeze_time_zone: { type: [string, "null"], description: "For `set_partition`: the zone of the windows, such as `Europe/Berlin`." }
            examples:
              pause: { value: { action: pause, partition: default, reason: change freeze } }
              round: { value: { action: round, partition: default, dry_run: true } }
              forget: { value: { action: forget, subject_id: dana.lee@example.com, reason: has left, dry_run: true } }
      responses:
        "200":
          description: The result of the action. Other members depend on the action.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/OrderResult" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403":
          description: The caller is not an operator, or is locked out. Others may run only `get`, `try_change`, `try_rollback`, `plan_promotion`, `plan_deploy` and `deploys_at`, and readers also `log`.
          content:
            application/problem+json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/NotAnOperator"
                  - $ref: "#/components/schemas/NotAllowed"
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /ops/read:
    post:
      operationId: postOpsRead
      summary: Read a value from the repository, try a rollback, or plan a promotion or a deploy
      description: |
        Runs the actions `get`, `try_change`, `try_rollback`, `plan_promotion`, `plan_deploy` and `deploys_at`, with the same members, rights and answers as `POST /ops`. Jobs should use this route.
        On AWS it has its own function, so many reads at once do not delay the orders of operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: true
              required: [action]
              properties:
                action: { enum: [get, try_change, try_rollback, plan_promotion, plan_deploy, deploys_at] }
            examples:
              get: { value: { action: get, target_key: default, path: apps/shop.yaml, at: [image, tag] } }
              plan_deploy: { value: { action: plan_deploy, target_key: default, service: cart, environment: staging, version: v14, idempotency_key: build-14 } }
              deploys_at: { value: { action: deploys_at, target_key: default, time: "2026-01-31T14:00:00Z" } }
      responses:
        "200":
          description: The result of the action. Other members depend on the action.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/OrderResult" }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "413":
          description: The body is too large.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/TooLarge" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /stack:
    get:
      operationId: getStack
      summary: The stack on AWS to which this API belongs
      security: []
      responses:
        "200":
          description: A program that invokes `ops` or `claim-round` can add `api_id` to its event. Another stack then refuses the event.
          content:
            application/json:
              schema:
                type: object
                required: [name, api_id, callers_sign_in_with]
                properties:
                  name: { type: string }
                  api_id: { type: string }
                  callers_sign_in_with: { enum: [iam, jwt, tokens] }
        "404": { $ref: "#/components/responses/NotFound" }
  /health:
    get:
      operationId: getHealth
      summary: Health check for programs that start and restart servers
      security: []
      responses:
        "200":
          description: The API can answer.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Health" }
        "503":
          description: The database does not answer.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Health" }
  /download/{name}:
    get:
      operationId: getProgram
      summary: The command `muster`, or its checksum
      security: []
      parameters:
        - name: name
          in: path
          required: true
          description: "`muster-SYSTEM-MACHINE` with the words of `uname -s` and `uname -m`, or that name with `.sha256`."
          schema: { type: string, examples: [muster-linux-x86_64.sha256] }
      responses:
        "200":
          description: "`muster serve` sends its own program, or one line for `sha256sum --check`, which expects the program in a file named `muster`."
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
            text/plain:
              schema: { type: string }
        "302":
          description: A stack on AWS names the file in the folder of its parameter `CommandUrl`.
          headers:
            Location:
              schema: { type: string }
        "404":
          description: The server runs on another system, or the stack has no valid `CommandUrl`.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/Problem" }
  /metrics:
    get:
      operationId: getMetrics
      summary: Metrics of this server for Prometheus
      description: >-
        The bearer token is the setting METRICS_TOKEN, which works for no other route, or the token of any caller. The answer names
        partitions, but no person and no target.
      security:
        - token: []
      responses:
        "200":
          description: The metrics of docs/reference/METRICS.md in the text format of Prometheus.
          content:
            text/plain: { schema: { type: string } }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /history:
    get:
      operationId: getHistory
      summary: Results of the requests of the last days, as numbers
      description: Muster counts all merged requests, and up to 50,000 of each other result. The answer names no person and no target.
      parameters:
        - name: partition
          in: query
          schema: { $ref: "#/components/schemas/PartitionKey" }
        - name: days
          in: query
          schema: { type: integer, minimum: 1, maximum: 31, default: 14 }
      responses:
        "200":
          description: One entry for each day in UTC, the oldest first.
          content:
            application/json:
              schema:
                type: object
                title: History
                required: [days, complete]
                properties:
                  median_merge_s: { type: [number, "null"], description: Of all these days. }
                  complete:
                    description: False if there are more requests than Muster counts. The first days may then lack some.
                    type: boolean
                  days:
                    type: array
                    items:
                      type: object
                      required: [day, open, median_merge_s, merged, rejected, failed, withdrawn]
                      properties:
                        day: { type: string, format: date }
                        open:
                          description: Requests that had not ended at the end of the day.
                          type: integer
                        median_merge_s:
                          description: Median time from request to merge on this day, in seconds; null if nothing merged.
                          type: [number, "null"]
                        merged: { type: integer }
                        rejected: { type: integer }
                        failed: { type: integer }
                        withdrawn: { type: integer, description: Also superseded changes. }
                        pipelines: { type: integer, description: Ended batches with a merge request. A second run of a pipeline is not counted. }
        "400": { $ref: "#/components/responses/InvalidRequest" }
        "401": { $ref: "#/components/responses/NoPrincipal" }
        "403": { $ref: "#/components/responses/NotAllowed" }
        "500": { $ref: "#/components/responses/InternalError" }
        "503": { $ref: "#/components/responses/Unavailable" }
  /:
    get:
      operationId: getPage
      summary: Web page for people
      description: The page contains no data. It reads this API, and asks the user to sign in if the API needs it.
      security: []
      responses:
        "200":
          description: The page.
          content:
            text/html: { schema: { type: string } }
  /sign-in:
    get:
      operationId: getSignIn
      summary: Settings with which `muster login` gets a token
      security: []
      responses:
        "200":
          description: An OpenID Connect provider, and a public client of it.
          content:
            application/json:
              schema:
                type: object
                required: [issuer, client_id, client_secret, scope, audience, token, port]
                properties:
                  issuer: { type: string }
                  client_id: { type: string }
                  client_secret: { type: [string, "null"], description: Google requires one from installed programs. It is public. }
                  scope: { type: string, description: Scopes with spaces between them. }
                  audience: { type: [string, "null"], description: The parameter `audience` for the provider. }
                  token: { enum: [access, id], description: The token to send to Muster. }
                  port: { type: [integer, "null"], description: "Port of the redirect address on 127.0.0.1; null: any port." }
        "404": { $ref: "#/components/responses/NotFound" }
  /webhooks/gitlab:
    post:
      operationId: postGitlabWebhook
      summary: Receives GitLab's webhook
      description: >-
        Muster turns merge request and pipeline events of its own branches into hints for the settlement. It answers 200 to all
        other authentic calls and ignores them, even if it cannot read them.
      security:
        - webhook: []
      requestBody:
        content:
          application/json:
            schema: { type: object, additionalProperties: true }
      responses:
        "200":
          description: Authentic, but the event does not concern a batch.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, reason]
                properties:
                  outcome: { type: string, enum: [ignored] }
                  reason: { type: string }
        "202":
          description: >-
            `sent`: Muster sent a hint to the settlement. `left_to_the_sweep`: the queue could not be reached, and the next sweep
            asks GitLab instead.
          content:
            application/json:
              schema:
                type: object
                required: [outcome]
                properties:
                  outcome: { enum: [sent, left_to_the_sweep] }
        "401":
          description: The secret is missing or wrong.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/NotAuthentic" }
  /webhooks/gitea:
    post:
      operationId: postGiteaWebhook
      summary: Receives the webhook of Gitea or Forgejo, with FORGE=gitea
      description: >-
        Muster turns pull request, review and status events of its batches into hints for the settlement. It answers 200 to all
        other authentic calls and ignores them, even if it cannot read them.
      security:
        - giteaWebhook: []
      requestBody:
        content:
          application/json:
            schema: { type: object, additionalProperties: true }
      responses:
        "200":
          description: Authentic, but the event does not concern a batch.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, reason]
                properties:
                  outcome: { type: string, enum: [ignored] }
                  reason: { type: string }
        "202":
          description: >-
            `sent`: Muster sent a hint to the settlement. `left_to_the_sweep`: the queue could not be reached, and the next sweep
            asks Gitea instead.
          content:
            application/json:
              schema:
                type: object
                required: [outcome]
                properties:
                  outcome: { enum: [sent, left_to_the_sweep] }
        "401":
          description: The signature is missing or wrong.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/NotAuthentic" }
  /webhooks/github:
    post:
      operationId: postGithubWebhook
      summary: Receives the webhook of GitHub, with FORGE=github
      description: >-
        Muster turns pull request, review, check suite, workflow run and status events of its batches into hints for the settlement.
        It answers 200 to all other authentic calls and ignores them, even if it cannot read them.
      security:
        - githubWebhook: []
      requestBody:
        content:
          application/json:
            schema: { type: object, additionalProperties: true }
      responses:
        "200":
          description: Authentic, but the event does not concern a batch.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, reason]
                properties:
                  outcome: { type: string, enum: [ignored] }
                  reason: { type: string }
        "202":
          description: >-
            `sent`: Muster sent a hint to the settlement. `left_to_the_sweep`: the queue could not be reached, and the next sweep
            asks GitHub instead.
          content:
            application/json:
              schema:
                type: object
                required: [outcome]
                properties:
                  outcome: { enum: [sent, left_to_the_sweep] }
        "401":
          description: The signature is missing or wrong.
          content:
            application/problem+json:
              schema: { $ref: "#/components/schemas/NotAuthentic" }
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: >-
        An API token from `muster token NAME`, or the JWT of a person or a CI job. `muster serve` accepts these, and so does a stack
        with CallersSignInWith=tokens. With CallersSignInWith=jwt, a stack accepts only the JWTs of its JwtIssuer.
    signature:
      type: apiKey
      in: header
      name: Authorization
      description: AWS Signature Version 4 for the service execute-api, with CallersSignInWith=iam, the default.
    webhook:
      type: apiKey
      in: header
      name: X-Gitlab-Token
      description: The secret token of GitLab's webhook.
    giteaWebhook:
      type: apiKey
      in: header
      name: X-Gitea-Signature
      description: HMAC-SHA256 of the body with the webhook's secret, in hex. X-Forgejo-Signature is accepted too.
    githubWebhook:
      type: apiKey
      in: header
      name: X-Hub-Signature-256
      description: "`sha256=` and the HMAC-SHA256 of the body with the webhook's secret, in hex."
  headers:
    Location:
      description: Path of the request or proposal, relative to the API's root.
      required: true
      schema: { type: string, pattern: "^/(requests|proposals)/" }
    RetryAfter:
      description: Seconds to wait.
      required: true
      schema: { type: integer, minimum: 1 }
  parameters:
    Limit:
      name: limit
      in: query
      description: Number of entries on a page.
      schema: { type: integer, minimum: 1, maximum: 100, default: 50 }
  responses:
    InvalidRequest:
      description: The request is not valid. Muster did nothing.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/InvalidRequest" }
    NoPrincipal:
      description: The caller is not signed in. If API Gateway itself refuses a caller, its answer is not a problem.
      headers:
        WWW-Authenticate: { schema: { type: string, enum: [Bearer] } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/NoPrincipal" }
    NotAllowed:
      description: The caller may not do this. `detail` says why. Muster did nothing.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/NotAllowed" }
    NotFound:
      description: Not found, or the caller may not see it.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/NotFound" }
    InternalError:
      description: The stored data is inconsistent. An operator finds the reason in the log.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/InternalError" }
    Unavailable:
      description: The database cannot be reached.
      headers:
        Retry-After: { $ref: "#/components/headers/RetryAfter" }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Unavailable" }
  schemas:
    OrderResult:
      type: object
      required: [action, outcome]
      properties:
        action: { type: string }
        outcome: { enum: [done, already, refused, dry_run] }
        reason: { type: string, description: Why the order was refused. }
        new_values: { type: integer, description: "Of `adopt` with `only_values`: the keys that have got their first value." }
        later_keys: { type: array, items: { type: string }, description: "Of `try_rollback`: the other keys of the file that commits have changed later." }
        plan_again: { type: boolean, description: "Of `try_rollback`: the trial has added the name of an image to the history, so get a new plan." }
        rejection: { type: [string, "null"], description: "Of `try_rollback`: why a round would reject the change." }
        services: { type: array, items: { $ref: "#/components/schemas/PromotedService" }, description: "Of `plan_promotion`, by name." }
        doubts: { type: array, items: { $ref: "#/components/schemas/Doubt" }, description: "Of `try_change` and `try_rollback`: a round rejects the change for them, unless the change has `anyway`." }
        warnings: { type: array, items: { type: string }, description: "Of `try_rollback`: the doubts that the change has accepted, as sentences." }
        layout_problem: { type: string, description: "Of `plan_promotion`: why the present `muster-services.yaml` is not used." }
        candidates: { type: array, items: { type: string }, description: "Of `plan_promotion` and `plan_deploy`: what an unknown or ambiguous name may mean, or the images of a service with several." }
        edits: { type: array, items: { type: object, additionalProperties: true }, description: "Of `plan_deploy`: send them as `change.edits` of a change without `subject_id`." }
        commit: { type: string, description: "The commit whose files were read. `deploys_at` omits it for a time before Muster's records." }
        time: { $ref: "#/components/schemas/Time", description: "Of `deploys_at`: the time of the answer. A day means its end in UTC, and today means now." }
        records_since: { $ref: "#/components/schemas/Time", description: "Of `deploys_at`, without `commit`: when the records begin." }
        unseen_move:
          description: "Of `deploys_at`: the branch has moved between these two reads. So `commit` is not sure, and was chosen by the dates of the commits."
          type: object
          required: [from_commit, since, to_commit, until]
          properties:
            from_commit: { type: string }
            since: { $ref: "#/components/schemas/Time" }
            to_commit: { type: string }
            until: { $ref: "#/components/schemas/Time" }
        rows: { type: array, items: { $ref: "#/components/schemas/PastRow" }, description: "Of `deploys_at`, by service." }
        next_row: { type: [integer, "null"], description: "Of `deploys_at`: more rows follow. Send it as `first_row`." }
        environments:
          description: "Of `deploys_at`, in the order of promotion."
          type: array
          items:
            type: object
            required: [name, rank]
            properties:
              name: { type: string }
              rank: { type: [integer, "null"] }
        layout_problems: { type: array, items: { type: string }, description: "Of `deploys_at`: what Muster cannot use of the layout and the files of `commit`." }
      additionalProperties: true
    PastRow:
      description: One key of one service at an earlier time. `path` or `key` has `*` for the environment.
      type: object
      required: [service, path, key, is_version, is_compared, differs, values]
      properties:
        service: { type: string }
        path: { type: string }
        key: { type: string }
        is_version: { type: boolean }
        is_compared: { type: boolean, description: Production and the stage before it both had a value. }
        differs:
          type: array
          items:
            type: object
            required: [environment, from]
            properties:
              environment: { type: string }
              from: { type: string }
        values:
          type: array
          items:
            type: object
            required: [environment, path, key, value, is_inherited]
            properties:
              environment: { $ref: "#/components/schemas/TextOrNull" }
              path: { type: string }
              key: { type: string }
              value: { $ref: "#/components/schemas/TextOrNull" }
              is_inherited: { type: boolean }
    Gap:
      description: A time for which the accesses of a partition may differ from what Git had.
      type: object
      required: [partition, since, until]
      properties:
        partition: { $ref: "#/components/schemas/PartitionKey" }
        since:
          description: Null if the records are complete only from `until`. Otherwise the branch has moved between both times, while Muster did not watch it.
          $ref: "#/components/schemas/TimeOrNull"
        until: { $ref: "#/components/schemas/Time" }
    Doubt:
      description: A reason for which an environment may not get what a change says.
      type: object
      required: [code, message]
      properties:
        code: { enum: [unclear_object, stays_behind, not_compared, empty_tag, ignored_field, overridden, overwritten, chart_copy, chart_lock, moving_tag] }
        message: { type: string }
    PromotedService:
      type: object
      required: [service, state, reason, notes, values, request]
      properties:
        service: { type: string }
        state:
          enum: [ready, same, missing, unapplied, rolled_back, other_image, doubtful, refused]
          description: To promote a service in the state `unapplied`, `rolled_back` or `other_image`, ask again with the member of that name. For `doubtful`, it is `anyway`.
        reason: { type: [string, "null"], description: Why it has no request. Null for `ready` and `same`. }
        notes: { type: array, items: { type: string }, description: Sentences that a person should read first. }
        left_behind: { type: integer, description: So many of the doubts name something that still differs after the promotion. }
        doubts: { type: array, items: { $ref: "#/components/schemas/Doubt" }, description: "They stop the service, unless the order has `anyway`." }
        values: { $ref: "#/components/schemas/ChangedValues" }
        request:
          description: Only in the state `ready`. Send it to `POST /requests` with the action `change`.
          oneOf:
            - type: object
              title: PlannedRequest
              required: [subject_id, target_key, change]
              properties:
                subject_id: { type: string }
                target_key: { type: string }
                change: { type: string, description: The member `change` as a JSON text. }
            - { type: "null" }
    Health:
      type: object
      required: [healthy]
      properties:
        healthy: { type: boolean }
        version: { type: string }
        commit: { type: [string, "null"], description: "The commit of the build, if it is known." }
    RelationshipId:
      description: >-
        Name of a person or target, as your directory contains it: 1 to 128 printable characters. Muster removes spaces around it
        and stores it in Unicode's form NFC. Names that differ only in letter case or Unicode form are the same; Muster stores the
        first spelling. `ß` equals `ss`, but `müller` is not `muller`. Where each access has its own file, the percent-encoded name
        has at most 255 bytes.
      type: string
      minLength: 1
      maxLength: 128
      not: { enum: [".", ".."] }
    PartitionKey:
      type: string
      pattern: "^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$"
    OperationId:
      description: A UUID of version 7 in lower case.
      type: string
      pattern: "^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$"
    ProposalId: { $ref: "#/components/schemas/OperationId" }
    BatchId:
      description: A number, as a string.
      type: string
      pattern: "^[0-9]{1,20}$"
    Time:
      type: string
      format: date-time
      examples: ["2027-01-31T09:00:00.000000Z"]
    TimeOrNull:
      type: [string, "null"]
      format: date-time
    TextOrNull:
      type: [string, "null"]
    Why:
      description: The explanation and the message as one sentence for people. Omitted if the state needs no reason. Do not parse it.
      type: string
    StepInWords:
      description: What `step` means, in a sentence for people. Omitted when the batch has ended.
      type: string
    Explanation:
      description: What `code` means, or `fail_code` while a batch is failing, in a sentence for people. Omitted if there is no code.
      type: string
    Action:
      description: A `change` sets values in files and has no access. It needs the member `change`.
      enum: [grant, revoke, change]
    RequestStatus:
      description: >-
        WAITING for a round; IN_BATCH; MERGED; REJECTED, with the reason in `code`; FAILED; WITHDRAWN; CLOSED after FAILED, or if superseded. Muster
        tries a FAILED revoke again by itself, unless its code is `round_died`. A FAILED grant stays so until an operator recovers it or
        its requester withdraws it.
      enum: [WAITING, IN_BATCH, MERGED, REJECTED, FAILED, WITHDRAWN, CLOSED]
    ProposalStatus:
      description: >-
        OPEN until it ends. APPROVED: Muster admitted the request `operation_id`. EXPIRED: the deadline passed. REFUSED: Muster
        ended it, with the reason in `code`.
      enum: [OPEN, APPROVED, DENIED, WITHDRAWN, EXPIRED, REFUSED]
    Verdict:
      enum: [approve, deny]
    AccessStatus:
      description: REVOKING and FAILED accesses are still in force. Their revoke is in progress or has failed.
      enum: [ACTIVE, REVOKING, FAILED]
    BindingStatus:
      description: A CHANGING access is in force, and a request is changing it.
      enum: [APPLYING, ACTIVE, CHANGING, REVOKING, REJECTED, FAILED, CLOSED]
    BatchStatus:
      description: RUNNING and BLOCKED batches hold the slot of their partition.
      enum: [RUNNING, SUCCEEDED, FAILED, BLOCKED]
    NewRequest:
      type: object
      additionalProperties: false
      required: [action]
      properties:
        subject_id:
          $ref: "#/components/schemas/RelationshipId"
          description: >-
            A grant and a revoke need it. A change without it behaves as `muster set`: it has the same numbers and the same refusals,
            and its files and keys are its subject.
        target_key:
          $ref: "#/components/schemas/RelationshipId"
          description: A grant and a revoke need it. A change without it has the target `default`, and finds its partition by its paths.
        action: { $ref: "#/components/schemas/Action" }
        expires_at: { $ref: "#/components/schemas/Expiry" }
        duration_s: { $ref: "#/components/schemas/DurationSeconds" }
        reason: { $ref: "#/components/schemas/Reason" }
        break_glass:
          description: Asks by a rule for emergencies, which needs no approval. Needs `reason`. Muster tells the owners.
          type: [boolean, "null"]
        attributes: { $ref: "#/components/schemas/Attributes" }
        temporary:
          type: [boolean, "null"]
          description: Needs an end. With `true`, the earlier state of the access returns at that time. Otherwise all access ends then, unless the grant only extends a temporary role.
        sequence_of_place:
          type: [boolean, "null"]
          description: Only for the action `change`. Its `sequence` is also compared with those of other subjects and targets that set the same place and send this member. It is always true without `subject_id`.
        hold:
          type: [boolean, "null"]
          description: Only for the action `change`. Until the hold is released, Muster refuses other changes of its places, unless they also have `hold`.
        overwrite:
          type: [boolean, "null"]
          description: Only for the action `change`. It lands also if a commit that Muster did not make has changed its place, and over a change that followed an earlier run with the same `sequence`.
        partition:
          type: [string, "null"]
          description: Only for a change without a target. It stands for the target `default-in:PARTITION`, which `GET /repositories` names for each further branch. If several repositories take the files of a change, it needs this member or `target_key`. The target `default` selects the first repository.
        wait_in_turn:
          type: [boolean, "null"]
          description: Only for the action `change`. Muster admits it although a later change of its places has not landed yet. It lands only if that change does not.
        sequence: { $ref: "#/components/schemas/SequenceNumber" }
        approval_ref: { $ref: "#/components/schemas/ApprovalRef" }
        priority: { $ref: "#/components/schemas/Priority" }
        change:
          description: >-
            The entries to change, and the files to write or delete. Muster does all of it or nothing. Without `change`, a grant
            adds an entry or a file of its own, as the partition's layout defines, and a revoke undoes its grant.
          anyOf: [{ $ref: "#/components/schemas/NewChange" }, { type: "null" }]
    NewBatchItem:
      description: A `NewRequest` with its own key.
      type: object
      additionalProperties: false
      required: [idempotency_key, action]
      properties:
        idempotency_key: { type: string, minLength: 1, maxLength: 255, pattern: "^[!-~]([ -~]*[!-~])?$" }
        subject_id: { $ref: "#/components/schemas/RelationshipId" }
        target_key: { $ref: "#/components/schemas/RelationshipId" }
        action: { $ref: "#/components/schemas/Action" }
        expires_at: { $ref: "#/components/schemas/Expiry" }
        attributes: { $ref: "#/components/schemas/Attributes" }
        approval_ref: { $ref: "#/components/schemas/ApprovalRef" }
        temporary: { type: [boolean, "null"] }
        duration_s: { $ref: "#/components/schemas/DurationSeconds" }
        reason: { $ref: "#/components/schemas/Reason" }
        break_glass: { type: [boolean, "null"] }
        sequence: { $ref: "#/components/schemas/SequenceNumber" }
        sequence_of_place: { type: [boolean, "null"] }
        hold: { type: [boolean, "null"] }
        overwrite: { type: [boolean, "null"] }
        partition: { type: [string, "null"] }
        wait_in_turn: { type: [boolean, "null"] }
        change: { anyOf: [{ $ref: "#/components/schemas/NewChange" }, { type: "null" }] }
        priority: { $ref: "#/components/schemas/Priority" }
    Expiry:
      description: >-
        When Muster revokes the grant: in the years 1970 to 9999, and not in the past. Muster must be able to undo the
        `change`, if there is one. `never` removes the end of an existing access.
      anyOf: [{ type: string, format: date-time }, { type: string, enum: [never] }, { type: "null" }]
    DurationSeconds:
      description: Instead of `expires_at`. Seconds from the admission, so from the last approval, until Muster revokes the grant.
      type: [integer, "null"]
      minimum: 1
      maximum: 3153600000
    Reason:
      description: Why the caller asks. Approvers read it.
      type: [string, "null"]
      maxLength: 1000
    Attributes:
      description: >-
        Data for the file or entry that a grant without `change` writes, as the partition's layout defines. Muster refuses an
        attribute that has no place in an entry.
      type: [object, "null"]
      additionalProperties: true
    SequenceNumber:
      description: >-
        Only for the action `change`: a build number. A lower number does not replace the value of a higher one. With `subject_id`,
        Muster compares only the numbers of that subject and target, unless you also send `sequence_of_place` (docs/reference/ORDER.md).
      type: [integer, "null"]
      minimum: 0
      maximum: 9007199254740991
    ApprovalRef:
      description: Reference to the approval. Muster stores it and does not check it.
      type: [string, "null"]
      maxLength: 255
    Priority:
      description: Each step moves the request five minutes ahead. It never overtakes an older request for the same place. The default is 0.
      type: integer
      minimum: 0
      maximum: 9
    NewChange:
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        edits:
          description: Muster applies them in their order.
          type: array
          minItems: 1
          maxItems: 250
          items: { $ref: "#/components/schemas/EntryEdit" }
        keep_type:
          description: >-
            Only for the action `change`. Positions in `edits`, from 0. The text of such an edit becomes a number or a boolean,
            if its key has that type and the text fits it. Without `subject_id`, this applies to each edit without `insist`.
          type: array
          items: { type: integer, minimum: 0 }
        anyway:
          description: >-
            Only for the edits of the action `change`. Muster lands them also if an environment may not get them all. Otherwise it
            rejects such a request with the code `doubtful`.
          type: boolean
        keep_form:
          description: >-
            As `keep_type`, for a text that looks like a template or like two keys, under a key that may be a version. Muster rejects
            the request, unless the present value of the key has that form too.
          type: array
          items: { type: integer, minimum: 0 }
        expects:
          description: >-
            Only as the action `plan_promotion` gives it. Edits of other files of the environment, whose results these files must
            already have. Of several for one key, one is enough. Otherwise Muster rejects the request.
          type: array
          maxItems: 1000
          items: { $ref: "#/components/schemas/EntryEdit" }
        promotion:
          description: >-
            Only as the action `plan_promotion` gives it. The changes of one plan and one caller are one promotion. If the source rolls
            a version back, its change ends with the code `source_rolled_back`.
          type: object
          additionalProperties: true
        written_in:
          description: Only as `GET /values/rollback` gives it. For each edit, the commit from which its key gets its text.
          type: array
          items:
            type: object
            additionalProperties: false
            required: [path, key, commit]
            properties: { path: { type: string }, key: { type: string }, commit: { type: string } }
        files:
          type: array
          minItems: 1
          maxItems: 50
          items: { $ref: "#/components/schemas/FileChange" }
    EntryEdit:
      description: >-
        One change at one place in a file. Muster keeps every other byte. An edit whose result is already there succeeds. If
        Muster cannot apply an edit, it rejects only this request. The message names the file, the place and the cause.
        An edit has exactly one of `add`, `remove`, `set` and `unset`. Muster ignores `null` in the members that an edit does not use.
      type: object
      additionalProperties: false
      required: [path]
      properties:
        path:
          description: Same rules as for `path` in `files`.
          type: string
        at:
          description: >-
            The place in the file. Without `at`, the place is the root, or the lines of a plain list. A string is a key. An object
            selects the list item that has its pairs; `{"vm.name": "a"}` means a nested key, unless an item has this key with its dot.
            The step `|yaml` enters the YAML document inside a text value, which Muster can change only in a block text (`|`).
            In a change, a last step `|tag`, `|name` or `|ref` is that part of an image or an address, and `{"^": "git/base"}`
            selects the list item with this prefix. It has at most 100 steps.
          type: array
          items:
            anyOf: [{ type: string }, { type: object, additionalProperties: true }]
        add:
          description: Item to add to the list at `at`, unless the list already contains it.
        remove:
          description: Item to remove from the list at `at`, in every occurrence. An object matches each item that contains its pairs.
        set:
          description: New value of the key that `at` ends with. `null` is a value only in an edit without `add`, `remove` and `unset`.
        insist:
          description: Only for the action `change`. Muster takes the value as it is, although it looks like a mistake. It is `:=` of `muster set`.
          type: boolean
        unset:
          description: Removes the key that `at` ends with. It can only be `true`.
          type: boolean
        by:
          description: With `add` and `remove`, the key whose value identifies an object.
          type: string
        was:
          description: >-
            With `set` and `unset`, the value before the edit; `null` for none. If the file has another value, Muster rejects the
            request. A text also matches a number or a boolean with the same characters. Muster ignores `null` here if the edit also has
            `null` for an unused `add`, `remove` or `set`.
        format:
          description: Format of the file, if its name does not show it. The last three are only for changes, and must be given.
          enum: [yaml, json, toml, hcl, lines, env, dockerfile, text]
        document:
          description: >-
            The document in a YAML file with several, by its number from 0. A change can also give `Kind/name`. It is needed unless
            exactly one document has the place.
          type: [integer, string]
          minimum: 0
        in_text:
          description: Muster sets it if `at` has a step into a text. A caller need not send it.
          type: boolean
        create:
          description: Creates a missing file, list or parent.
          type: boolean
        any_case:
          description: >-
            With `add` and `remove`, also finds an item that differs only by letter case. For an object, this applies to the value
            of `by`.
          type: boolean
        order:
          description: >-
            Where a new item or key goes. `kept` keeps three or more sorted entries sorted, and otherwise appends. The default is
            `kept` for an item and `append` for a key. `caseless` sorts without letter case. The format `env` always appends.
          enum: [caseless, bytes, append, kept]
        anchors:
          description: >-
            Allows changing a list or map with a YAML anchor, although aliases repeat it. In a change, `all` also allows a single value.
            An edit never goes through an alias.
          enum: [edit, all]
      # Generators lose the properties beside a plain `oneOf`. They ignore `dependentSchemas`, and `path` is always there.
      dependentSchemas:
        path:
          properties: { unset: { const: true } }
          oneOf: [{ required: [add] }, { required: [remove] }, { required: [set] }, { required: [unset] }]
    FileChange:
      description: "It has either `content` or `delete: true`."
      type: object
      additionalProperties: false
      required: [path]
      properties:
        path:
          description: Relative path below one of the partition's allowed prefixes. Muster refuses files of Git, CI and code owners.
          type: string
        content:
          description: The complete new content.
          type: string
        delete:
          type: boolean
        base:
          description: >-
            Expected content when Muster makes the commit: `absent`, or the SHA-256 of the file. If it differs, Muster rejects
            only this request. Without `base`, Muster writes a file only if there is none.
          type: string
          pattern: "^(absent|[0-9a-f]{64})$"
      dependentSchemas:
        path:
          oneOf: [{ required: [content] }, { required: [delete], properties: { delete: { const: true } } }]
    Warnings:
      description: One sentence for each value of a change that looks like a mistake, and at most five. Omitted if there are none.
      type: array
      items: { type: string }
    Admitted:
      type: object
      required: [operation_id, status, duplicate, created_at]
      properties:
        operation_id: { $ref: "#/components/schemas/OperationId" }
        status: { $ref: "#/components/schemas/RequestStatus" }
        duplicate: { type: boolean }
        warnings: { $ref: "#/components/schemas/Warnings" }
        notice:
          type: string
          description: Only for a single grant with `expires_at`. Says what happens to the access at that time.
        withdraw_requested:
          description: The request of a repeated key has been withdrawn, although `status` may not show that yet. Omitted if false.
          type: boolean
        target_is_new:
          description: >-
            No operator has set up the target, and no earlier request named it, so it may be a typing error. Omitted if false.
            With the setting `StrictTargets`, Muster refuses such a request.
          type: boolean
        created_at: { $ref: "#/components/schemas/Time" }
    Proposed:
      type: object
      required: [proposal_id, status, duplicate, rule, approvers, needed, deadline]
      properties:
        proposal_id: { $ref: "#/components/schemas/ProposalId" }
        status: { type: string, enum: [OPEN] }
        duplicate: { type: boolean }
        warnings: { $ref: "#/components/schemas/Warnings" }
        rule: { type: string }
        approvers: { $ref: "#/components/schemas/Names" }
        needed: { type: integer, minimum: 1, maximum: 3 }
        deadline: { $ref: "#/components/schemas/Time" }
    RevokedProposal:
      type: object
      required: [proposal_id, status]
      properties:
        proposal_id: { $ref: "#/components/schemas/ProposalId" }
        status: { type: string, enum: [REFUSED] }
    Names: { type: array, items: { type: string } }
    PartOfPromotion:
      description: The promotion that it belongs to. Its sender has named the service and the environments.
      type: object
      required: [id, service, from, to]
      properties:
        id: { type: string }
        service: { type: string }
        from: { type: string }
        to: { type: string }
    Promotion:
      type: object
      required: [promotion_id, from, to, requester, created_at, hash, others_underway, services]
      properties:
        promotion_id: { type: string }
        from: { type: string }
        to: { type: string }
        requester: { type: string }
        created_at: { type: string, format: date-time }
        hash:
          description: Of the services that the caller may decide now. A decision names it.
          $ref: "#/components/schemas/TextOrNull"
        others_underway: { type: integer, description: So many services are underway that the caller may not see. }
        is_partly_decided: { type: boolean, description: "The time of the call was too short, and `services` has only those that it has reached. Send the decision again, with the new `hash`. That hash covers only services that the first one has covered. Omitted if false." }
        services:
          type: array
          items: { $ref: "#/components/schemas/ServiceOfPromotion" }
    ServiceOfPromotion:
      type: object
      required: [service, status, why, is_underway, proposal_id, operation_id, reason, values, changes, approvals, may_decide, may_withdraw, holds]
      properties:
        service: { type: string }
        status: { type: string, description: "That of its request, or else of its proposal." }
        why: { $ref: "#/components/schemas/TextOrNull" }
        is_underway: { type: boolean, description: It waits for an approval or for its merge. }
        proposal_id: { $ref: "#/components/schemas/TextOrNull" }
        operation_id: { $ref: "#/components/schemas/TextOrNull" }
        reason: { $ref: "#/components/schemas/TextOrNull" }
        values: { $ref: "#/components/schemas/ChangedValues" }
        changes: { type: array, items: { type: string }, description: "Only of an open proposal whose `values` do not show all that it changes." }
        approved_by: { type: array, items: { type: string }, description: The persons whose approvals have admitted its request. Omitted if empty. }
        approvals:
          description: Only of an open proposal.
          type: [object, "null"]
          required: [given, needed, approvers]
          properties:
            given: { type: integer }
            needed: { type: integer }
            approvers: { type: array, items: { type: string } }
        may_decide: { type: boolean }
        may_withdraw: { type: boolean }
        holds: { type: array, items: { type: string }, description: "The requests that hold one of its keys, unless another change has come between." }
        rolled_back:
          description: The next change of each of its keys was a rollback. Otherwise omitted.
          type: object
          required: [by, at, is_in_force]
          properties:
            by: { $ref: "#/components/schemas/TextOrNull" }
            at: { $ref: "#/components/schemas/Time" }
            is_in_force: { type: boolean, description: No change of these keys has followed. }
    Proposal:
      type: object
      required:
        [proposal_id, status, action, subject_id, target_key, partition, rule, requested_by, requester, reason, attributes, expires_at,
         duration_s, temporary, changes, change, current, hash, approvers, needed, given, decisions, deadline, created_at, ended_at,
         code, message, operation_id, may_decide, may_approve, may_withdraw]
      properties:
        proposal_id: { $ref: "#/components/schemas/ProposalId" }
        status: { $ref: "#/components/schemas/ProposalStatus" }
        promotion: { $ref: "#/components/schemas/PartOfPromotion" }
        action: { $ref: "#/components/schemas/Action" }
        subject_id: { $ref: "#/components/schemas/RelationshipId" }
        target_key: { $ref: "#/components/schemas/RelationshipId" }
        partition: { $ref: "#/components/schemas/PartitionKey" }
        rule: { type: string }
        requested_by: { type: string }
        requester:
          description: The person behind `requested_by`.
          $ref: "#/components/schemas/TextOrNull"
        reason: { $ref: "#/components/schemas/TextOrNull" }
        attributes:
          description: With those that the access keeps. A caller who only sent the proposal for another person gets those that it sent.
          type: object
          additionalProperties: true
        expires_at: { $ref: "#/components/schemas/TimeOrNull" }
        duration_s: { type: [integer, "null"] }
        temporary: { type: boolean }
        afterwards: { $ref: "#/components/schemas/Afterwards", description: Of an open grant. Not in lists. }
        is_rollback: { type: boolean, description: As for a request. }
        default_role:
          type: string
          description: Of an open grant without a role. The places give a new person this role. Omitted in lists, and if it depends on the files.
        values: { $ref: "#/components/schemas/ChangedValues" }
        summary: { $ref: "#/components/schemas/Summary" }
        sequence: { type: integer }
        shortens: { type: boolean, description: An approval now would end the access earlier than it ends without one. }
        waits:
          description: Only if one OPEN proposal is read. It names a pause that would stop the request after its approval.
          type: object
          required: [for, reason, about_s]
          properties:
            for: { type: string, enum: [approval] }
            reason: { type: string }
            about_s: { type: [integer, "null"], description: Always null. }
            paused_by: { type: string }
            pause_reason: { type: string }
            paused_until: { type: string, format: date-time }
            warning: { type: string, description: That pause in a sentence. }
        changes:
          description: What the request changes, one line for each file.
          type: array
          items: { type: string }
        change:
          description: The request's own change, complete.
          anyOf:
            - type: object
              title: Change
              required: [files, edits]
              properties:
                files: { type: array, items: { $ref: "#/components/schemas/FileChange" } }
                edits: { type: array, items: { $ref: "#/components/schemas/EntryEdit" } }
            - type: "null"
        current:
          description: The access in force when the proposal was made; null if there was none, or the caller may not see it.
          anyOf:
            - type: object
              required: [attributes, expires_at]
              properties:
                attributes: { type: [object, "null"], additionalProperties: true }
                expires_at: { $ref: "#/components/schemas/TimeOrNull" }
                afterwards: { $ref: "#/components/schemas/Afterwards", description: If nobody approves the open proposal. Not in lists. }
            - type: "null"
        hash: { type: string, description: SHA-256 of the content. A decision names it. }
        approvers:
          description: The present approvers of the rule, without the requester and the subject. `group:NAME` stands for all members of a group.
          $ref: "#/components/schemas/Names"
        needed: { type: integer }
        given: { type: integer, description: Approvals that count. }
        decisions:
          type: array
          items:
            type: object
            required: [person, verdict, comment, decided_at, counts]
            properties:
              person: { type: string }
              verdict: { $ref: "#/components/schemas/Verdict" }
              comment: { type: string }
              decided_at: { $ref: "#/components/schemas/Time" }
              counts: { type: boolean, description: False for the approval of a person whom the rule no longer names. }
        deadline: { $ref: "#/components/schemas/Time" }
        created_at: { $ref: "#/components/schemas/Time" }
        ended_at: { $ref: "#/components/schemas/TimeOrNull" }
        code: { $ref: "#/components/schemas/TextOrNull" }
        explanation: { $ref: "#/components/schemas/Explanation" }
        message: { $ref: "#/components/schemas/TextOrNull" }
        why: { $ref: "#/components/schemas/Why" }
        operation_id:
          anyOf: [{ $ref: "#/components/schemas/OperationId" }, { type: "null" }]
        may_decide: { type: boolean, description: Muster would accept a decision of this caller now. }
        may_approve: { type: boolean, description: "As `may_decide`, but false while the rules are unconfirmed." }
        may_withdraw: { type: boolean, description: Muster would accept a withdrawal by this caller now. }
    Afterwards:
      description: The earlier states of an access that return after a temporary role, one after the other. Omitted or empty if there is none.
      type: array
      items:
        type: object
        title: ReturningAccess
        required: [attributes, expires_at]
        properties:
          attributes: { type: object, additionalProperties: true }
          expires_at: { $ref: "#/components/schemas/TimeOrNull" }
    InheritedValue:
      description: The value that an environment gets from an earlier file, while the changed file lacks the key. Omitted if the caller may not read it.
      type: object
      required: [path, value]
      properties:
        path: { type: string }
        value: { type: string }
    HandCommit:
      type: object
      required: [commit, by, at, partition, target_key, values, value_count, summary]
      properties:
        commit: { type: string }
        by: { type: [string, "null"], description: "Its author. Null: the commit has the values, but an earlier one may have set them." }
        at: { type: string, format: date-time, description: When Muster found it. }
        partition: { $ref: "#/components/schemas/PartitionKey" }
        target_key: { type: string, description: "For `GET /values/history`." }
        values: { $ref: "#/components/schemas/ChangedValues", description: The first 20. }
        value_count: { type: integer }
        summary: { $ref: "#/components/schemas/Summary" }
    Summary:
      description: The values of a change for people, by service and environment. The wording can change, so programs read `values`.
      type: array
      items:
        type: object
        title: SummaryLine
        required: [name, change]
        properties:
          name: { type: string, description: "Such as `cart · dev, staging`. A key that is no version follows." }
          change: { type: string, description: Such as `1.4.0 → 1.5.0`. }
    ChangedValues:
      description: The keys of a change. Each value is a text for people, `(none)` for a missing key, or null if Muster does not know or keep it.
      type: array
      items:
        type: object
        title: ChangedValue
        required: [path, key, old, new]
        properties:
          path: { type: string }
          key: { type: string }
          old: { $ref: "#/components/schemas/TextOrNull" }
          new: { $ref: "#/components/schemas/TextOrNull" }
          old_inherited: { $ref: "#/components/schemas/InheritedValue" }
          new_inherited: { $ref: "#/components/schemas/InheritedValue" }
          old_since: { type: string, format: date-time, description: Before the change is in a merge request. When Muster merged the old value. }
          declared:
            description: Only if `muster-services.yaml` has the file.
            type: object
            title: DeclaredLocation
            required: [service, environment]
            properties:
              service: { type: string }
              environment: { $ref: "#/components/schemas/TextOrNull" }
    Apply:
      type: object
      required: [status, check, url, commit, since]
      properties:
        status:
          description: APPLIED can become FAILED within `apply_limit_s`. REPLACED is final, and means that the applied commit did not have its change any more.
          enum: [PENDING, APPLIED, FAILED, NOT_CONFIRMED, REPLACED]
        check: { type: string, description: "The check that has decided, or that is awaited." }
        found_checks: { type: array, items: { type: string }, description: "While there is no result: up to 20 checks that its commit has." }
        had_failed: { type: boolean, description: "It is REPLACED, and its check had failed before." }
        url: { $ref: "#/components/schemas/TextOrNull" }
        commit: { $ref: "#/components/schemas/TextOrNull" }
        since: { $ref: "#/components/schemas/Time" }
    WaitingValue:
      type: object
      required: [id, is_proposal, value, by]
      properties:
        id: { type: string }
        is_proposal: { type: boolean }
        value: { $ref: "#/components/schemas/TextOrNull" }
        by: { type: string }
    PresentValue:
      type: object
      required: [path, key, target_key, value, operation_id, since, by, waiting, holds, may_hold]
      properties:
        partition: { type: string }
        path: { type: string }
        key: { type: string }
        target_key: { type: string }
        value: { $ref: "#/components/schemas/TextOrNull" }
        operation_id: { type: string, description: Empty if a commit of others has set the value. }
        commit: { type: string, description: That commit. }
        since: { type: string, format: date-time }
        by: { type: [string, "null"], description: "Null if the request has found the value on the branch, or the commit's author is unknown." }
        waiting: { type: array, items: { $ref: "#/components/schemas/WaitingValue" } }
        failed: { type: array, description: The changes that have FAILED since this value., items: { $ref: "#/components/schemas/WaitingValue" } }
        holds:
          type: array
          items:
            type: object
            required: [operation_id, holder, reason, also_holds]
            properties:
              operation_id: { $ref: "#/components/schemas/OperationId" }
              holder: { type: string }
              reason: { $ref: "#/components/schemas/TextOrNull" }
              also_holds: { type: array, items: { type: string } }
              may_release: { type: boolean }
        may_hold: { type: boolean }
        apply: { $ref: "#/components/schemas/Apply" }
        is_inherited: { type: boolean, description: "The environment shares `path` with others, and its own file does not override the value." }
        removed_override:
          description: The key of a later file that has overridden the value before.
          type: object
          title: FileKey
          required: [path, key]
          properties:
            path: { type: string }
            key: { type: string }
        rolled_back_from: { type: string, description: The value that a rollback or another hold has replaced by this one. }
    ValuePage:
      type: object
      required: [rows, next_cursor]
      properties:
        layout_problems: { type: array, items: { type: string }, description: Why the present `muster-services.yaml` of a branch is not used. }
        environments:
          description: Those of the rows, in the order of promotion.
          type: array
          items:
            type: object
            title: Environment
            required: [name, rank, stage]
            properties:
              name: { type: string }
              rank: { type: [integer, "null"], description: A release passes a lower rank first. Null if the name does not show it. }
              stage: { type: [string, "null"], description: "Such as `production` for `prod-eu`." }
        rows:
          description: One key of one service, in all its environments. `path` or `key` has `*` for the environment.
          type: array
          items:
            type: object
            title: ValueRow
            required: [path, key, folders, values]
            properties:
              service: { type: string, description: A short name for people. }
              is_version: { type: boolean, description: A promotion copies this key. }
              is_declared: { type: boolean, description: "`muster-services.yaml` has its service and its environments." }
              is_compared: { type: boolean, description: Production and the stage before it both have a value. Otherwise an empty `differs` says nothing. }
              differs:
                description: The environments of production that lack the value of staging, or else of the last stage before them.
                type: array
                items:
                  type: object
                  title: Difference
                  required: [environment, from]
                  properties:
                    environment: { type: string }
                    from: { type: string }
              path: { type: string }
              key: { type: string }
              folders: { type: array, items: { type: string }, description: The environment of each value. Empty if Muster finds none. }
              values: { type: array, items: { oneOf: [{ $ref: "#/components/schemas/PresentValue" }, { type: "null" }] } }
        next_cursor: { $ref: "#/components/schemas/TextOrNull" }
    HistoryPage:
      type: object
      required: [present, changes, next_cursor]
      properties:
        present: { type: array, items: { $ref: "#/components/schemas/PresentValue" } }
        changes:
          description: >-
            The newest first. An entry without `operation_id` stands for a commit of others, which Muster has found at `at`.
            `merge_sha` and `by` name the commit and its author, if they are known.
          type: array
          items:
            type: object
            title: HistoryEntry
            required: [path, key, old, new, operation_id, at, by, reason, sequence, merge_sha, is_hold]
            properties:
              path: { type: string }
              key: { type: string }
              old: { $ref: "#/components/schemas/TextOrNull" }
              new: { $ref: "#/components/schemas/TextOrNull" }
              operation_id: { $ref: "#/components/schemas/TextOrNull" }
              at: { type: string, format: date-time }
              by: { $ref: "#/components/schemas/TextOrNull" }
              reason: { $ref: "#/components/schemas/TextOrNull" }
              sequence: { type: [integer, "null"] }
              merge_sha: { $ref: "#/components/schemas/TextOrNull" }
              is_hold: { type: boolean }
              is_rollback: { type: boolean, description: A held change that has returned to a value which the key had or inherited before. }
              old_inherited: { $ref: "#/components/schemas/InheritedValue" }
              new_inherited: { $ref: "#/components/schemas/InheritedValue" }
              applied_value: { description: "Only if the change is applied: its whole value, as the action `get` gives it." }
              apply: { $ref: "#/components/schemas/Apply" }
        next_cursor: { $ref: "#/components/schemas/TextOrNull" }
        moves:
          description: How the file has come to this path, and where an earlier file of this path has gone. The newest first.
          type: array
          items:
            type: object
            title: MovedFile
            required: [from, to, commit, by, at]
            properties:
              from: { type: string }
              to: { type: string }
              commit: { type: string }
              by: { $ref: "#/components/schemas/TextOrNull" }
              at: { type: string, format: date-time, description: When Muster found the move. }
    Rollback:
      type: object
      required: [values, subject_id, target_key, change]
      properties:
        passed_over: { $ref: "#/components/schemas/ChangedValues", description: "The changes to whose values it does not return, because they failed to apply." }
        staying: { $ref: "#/components/schemas/ChangedValues", description: "With `path` alone, or with `service`: what came with the same merge, and stays." }
        requests_of_merge: { type: array, items: { type: string }, description: "With `path` and `staying`: the requests whose rollbacks undo all of it." }
        environments: { type: array, items: { type: string }, description: "Only if it changes a shared file: all environments that get its values." }
        undoes_rollback: { type: boolean, description: It brings back a value that a rollback has just taken away. }
        approval:
          description: What the rules need if the caller sends it now. Omitted if they refuse it, and with `was_sent`.
          type: object
          required: [needed, approvers]
          properties:
            needed: { type: integer }
            approvers: { type: array, items: { type: string } }
        was_sent: { type: boolean, description: The caller has sent this change with `idempotency_key`. }
        values: { $ref: "#/components/schemas/ChangedValues" }
        subject_id: { type: string }
        target_key: { type: string }
        change: { type: string, description: "The member `change` as a JSON text, so that `1.10` keeps its digits." }
    Holds:
      type: object
      required: [holds]
      properties:
        holds:
          description: One entry for each hold and file, the oldest first.
          type: array
          items:
            type: object
            title: Hold
            required: [operation_id, partition, path, keys, holder, reason, created_at]
            properties:
              operation_id: { $ref: "#/components/schemas/OperationId" }
              partition: { $ref: "#/components/schemas/PartitionKey" }
              path: { type: string }
              keys: { type: array, items: { type: string }, description: Empty if the whole file is held. }
              name: { type: string, description: "Their service and environment for people, such as `cart · prod`." }
              target_key: { type: string }
              may_release: { type: boolean }
              has_failed: { type: boolean, description: "Its request is FAILED, so its values are not merged. Otherwise omitted." }
              overrides:
                description: Only after a release. The keys into which the rollback has written a value of `shared_path`. They stay.
                type: array
                items:
                  type: object
                  required: [key]
                  properties: { key: { type: string }, shared_path: { type: string, description: Omitted if the caller may not read that file. } }
              holder: { type: string }
              reason: { $ref: "#/components/schemas/TextOrNull" }
              created_at: { $ref: "#/components/schemas/Time" }
    Offer:
      type: object
      required: [target_key, partition, has_rules, is_closed, is_owner, may_revoke, rules]
      properties:
        target_key: { $ref: "#/components/schemas/RelationshipId" }
        partition: { $ref: "#/components/schemas/PartitionKey" }
        has_rules: { type: boolean, description: "If false, `rules` is empty, and the caller is an operator, who may ask for anything." }
        is_closed: { type: boolean, description: The target accepts no new grants. }
        is_owner: { type: boolean }
        may_revoke: { type: boolean, description: The caller may revoke an access of `subject`. It does not say whether there is one. }
        roles: { type: array, items: { type: string }, description: "Only with `target`: the roles that the places name, if any." }
        needs_role: { type: boolean, description: "Only with `target`: the places can write no new entry without a role." }
        may_revoke_others: { type: boolean, description: A rule lets the caller revoke the accesses of some other persons. }
        owners: { $ref: "#/components/schemas/Names", description: The approvers of all rules for the target. Only with `view=review`. }
        access_count: { type: integer, description: Number of accesses in force. Only with `view=review`. }
        rules:
          description: The rules by which the caller may ask for a grant, in their order. A rule with too few other approvers is left out.
          type: array
          items:
            type: object
            title: Rule
            required: [name, roles, longest_s, approvals, approvers, break_glass, for_self, for_others]
            properties:
              name: { type: string }
              roles: { type: array, items: { type: string }, description: "Patterns: `*` is any text." }
              longest_s: { type: [integer, "null"] }
              approvals: { type: integer }
              approvers: { $ref: "#/components/schemas/Names" }
              break_glass: { type: boolean }
              for_self: { type: boolean }
              for_others: { type: boolean }
              needs_reason: { type: boolean }
    Me:
      type: object
      required: [name, person, is_operator, is_reader, is_owner, has_sign_in, warnings, waiting_for_me, decisions_for_me]
      properties:
        name: { type: string, description: The value of `requested_by` in requests of this caller. }
        person: { $ref: "#/components/schemas/TextOrNull" }
        other_names: { type: array, items: { type: string }, description: The names that are linked to `person`. Omitted if there are none. }
        is_operator: { type: boolean }
        groups: { type: array, items: { type: string }, description: The groups in the token that a rule names. Absent if there is none. }
        is_reader: { type: boolean, description: The caller reads everything in at least one partition. }
        is_owner: { type: boolean, description: At least one rule names the caller as an approver. }
        has_sign_in: { type: boolean, description: Muster has a company sign-in. }
        has_reviews: { type: boolean, description: "The caller is an owner, a reader or an operator, and a rule asks for reviews." }
        warnings: { type: array, items: { type: string }, description: Sentences about the caller's token and about the rules. }
        waiting_for_me: { type: integer, description: Number of proposals that the caller may decide now. }
        decisions_for_me: { type: integer, description: "The same, but the proposals of one promotion count once." }
    Origin:
      description: Who asked, why, and what allowed it. Each member is omitted where it does not apply.
      type: object
      properties:
        requester: { type: string, description: The person behind `requested_by`. }
        reason: { type: string }
        rule: { type: string }
        approvers: { $ref: "#/components/schemas/Names" }
        break_glass: { type: boolean }
        proposal_id: { $ref: "#/components/schemas/ProposalId" }
    MergeRequest:
      description: Number and URL on the forge.
      type: object
      required: [iid, url]
      properties:
        iid: { type: string, pattern: "^[0-9]+$" }
        url: { $ref: "#/components/schemas/TextOrNull" }
    RequestState:
      type: object
      required: [operation_id, status]
      properties:
        operation_id: { $ref: "#/components/schemas/OperationId" }
        status: { $ref: "#/components/schemas/RequestStatus" }
    Request:
      description: If Muster cannot read the request again after a DELETE, the answer has only `operation_id` and `status`.
      allOf:
        - $ref: "#/components/schemas/Origin"
        - type: object
          required:
            [operation_id, status, action, subject_id, target_key, partition, requested_by, approval_ref, expires_at, batch_id, code,
             withdraw_requested, withdraw_requested_at, created_at, settled_at, merge_request, binding]
          properties:
            operation_id: { $ref: "#/components/schemas/OperationId" }
            status: { $ref: "#/components/schemas/RequestStatus" }
            action: { $ref: "#/components/schemas/Action" }
            subject_id: { $ref: "#/components/schemas/RelationshipId" }
            target_key: { $ref: "#/components/schemas/RelationshipId" }
            partition: { $ref: "#/components/schemas/PartitionKey" }
            requested_by: { type: string }
            promotion: { $ref: "#/components/schemas/PartOfPromotion" }
            approval_ref: { $ref: "#/components/schemas/TextOrNull" }
            priority: { type: integer, minimum: 0, maximum: 9 }
            expires_at: { $ref: "#/components/schemas/TimeOrNull" }
            batch_id:
              description: The current or last batch of the request.
              anyOf: [{ $ref: "#/components/schemas/BatchId" }, { type: "null" }]
            code:
              description: Reason for the status, if it needs one.
              $ref: "#/components/schemas/TextOrNull"
            explanation: { $ref: "#/components/schemas/Explanation" }
            message: { $ref: "#/components/schemas/TextOrNull" }
            why: { $ref: "#/components/schemas/Why" }
            may_withdraw: { type: boolean, description: The request has not ended and this caller may withdraw it. }
            withdraw_requested: { type: boolean }
            withdraw_requested_at: { $ref: "#/components/schemas/TimeOrNull" }
            has_only_entries: { type: boolean, description: "`changes` names no file, but only the person and the target of an access." }
            changes:
              description: >-
                What the request changes, one line for each file, such as `teams/core.yaml: members + ann@example.com`. Not in lists.
                Empty when Muster no longer keeps the change.
              type: array
              items: { type: string }
            left_out:
              description: "The items that a merged change has not added, because their lists had them, such as `apps/shop.yaml: hosts[db]`. Not in lists."
              type: array
              items: { type: string }
            added:
              description: "The missing keys that a merged change has added, such as `apps/shop.yaml: image.tag`. Not in lists."
              type: array
              items: { type: string }
            values: { $ref: "#/components/schemas/ChangedValues" }
            summary: { $ref: "#/components/schemas/Summary" }
            is_rollback: { type: boolean, description: "It was sent with a hold, by the plan of `GET /values/rollback`. Omitted after its content was purged." }
            skipped:
              description: "The places that a merged change has left as they were, because they had later values. Not in lists."
              type: array
              items: { type: string }
            attributes:
              description: Role and other data that a grant asks for. Not in lists. Omitted if there are none, or Muster no longer keeps them.
              type: object
              additionalProperties: true
            waits:
              description: Why a WAITING or IN_BATCH request waits. Not in lists.
              type: object
              required: [for, reason, about_s]
              properties:
                for:
                  description: >-
                    `next_round`: the next round takes the request. That round may wait for `min_requests`, and `reason` then says so.
                    `batch_before`: another batch is in progress, and the request goes
                    into the next one. `pipeline`: the request's own batch is in progress. `paused`: an operator paused the partition.
                    `people`: the merge request lacks an approval, or has an open thread. `target_red`: the pipeline of the target
                    branch itself fails. `division`: a batch failed, and smaller batches find the request at fault. `failing_batch`:
                    Muster is withdrawing the previous batch. `forge_away`: the forge does not answer, limits the calls, refuses
                    the commit or the merge, or does not give a file or a commit that the request needs.
                    `operator`: a batch is BLOCKED until an operator acts. `frozen`: the partition is in a freeze window.
                  enum: [next_round, batch_before, pipeline, paused, people, target_red, division, failing_batch, forge_away, operator, frozen]
                reason: { type: string }
                about_s:
                  description: Estimated seconds until the merge, from the last batches of the partition. Null if there is no estimate, also while the running batch is overdue.
                  type: [integer, "null"]
                paused_by: { type: string, description: "Who has paused the partition, if the pause stops this request." }
                pause_reason: { type: string }
                paused_until: { type: string, format: date-time, description: Only if the pause ends by itself. }
                position:
                  description: >-
                    Only of a WAITING request, and up to 1,000. Its position among the waiting requests of the partition: 1 is the next.
                    Holds go first, from the newest to the oldest. The others follow by age and priority. A round can differ from this order,
                    for example because callers take turns. For a revoke that passes a freeze or a pause, only the requests that pass count.
                  type: integer
                warning:
                  description: >-
                    Only of a WAITING request that Muster expects to reject: its key is held, a later change is merged or goes first, or it
                    has expired. `about_s` is then null. A commit that Muster did not make gives no warning, because only the round checks it.
                  type: string
            apply:
              description: Whether a MERGED request has taken effect. Not in lists. Omitted if no check of its partition applies its files.
              $ref: "#/components/schemas/Apply"
            failed_in_a_row:
              description: The request has failed in a row of this many failed pipelines, and some of them did not have it. So the CI itself may be the cause. Not in lists.
              type: integer
            has_later_pass:
              description: Only of a request that has failed its pipeline. Whether another pipeline of its partition has passed since. Not in lists.
              type: boolean
            failed_job:
              description: The job that failed when the request was tried alone. Not in lists. Omitted if the forge named no job.
              type: object
              required: [name, url, lines]
              properties:
                name: { type: string }
                url: { $ref: "#/components/schemas/TextOrNull" }
                names_file: { type: boolean, description: "True if an error names a file of the request, or its folder. Otherwise omitted." }
                lines:
                  description: Its errors about the request's files, or else its last errors, as plain text. At most `log_lines` of the partition.
                  type: array
                  items: { type: string }
            next:
              description: What the requester of a FAILED or REJECTED request can do.
              type: string
            next_for_person:
              description: As `next`, for a person on the web page.
              type: string
            withdrawal:
              description: Result of the wish to withdraw a grant, if its batch decides or has decided about it.
              type: string
            sequence:
              description: As the request gave it. Otherwise omitted.
              type: integer
            superseded_by:
              description: With the code `superseded`, the newer request for the same places, or the request that sets this value again. Otherwise omitted.
              $ref: "#/components/schemas/OperationId"
            may_return:
              description: The request is superseded, and Muster sends its value again if no later change of its places lands. Otherwise omitted.
              type: boolean
            keeps_hold:
              description: The request is FAILED, and its hold is still in force. Otherwise omitted.
              type: boolean
            afterwards: { $ref: "#/components/schemas/Afterwards", description: Of a grant. Not in lists. }
            brings_back:
              description: Only with `view=withdrawal`, and in the answer to a withdrawal. The replaced changes that Muster sends again instead of this one.
              type: array
              items:
                type: object
                title: ReplacedChange
                required: [operation_id, values]
                properties:
                  operation_id: { $ref: "#/components/schemas/OperationId" }
                  values: { $ref: "#/components/schemas/ChangedValues" }
            ends_hold:
              description: Only with `view=withdrawal`, and in the answer to a withdrawal. The request has a hold in force, which ends with it. Otherwise omitted.
              type: boolean
            changes_access:
              description: True for a grant that changes an existing access. Otherwise omitted.
              type: boolean
            created_at: { $ref: "#/components/schemas/Time" }
            updated_at: { $ref: "#/components/schemas/Time" }
            settled_at: { $ref: "#/components/schemas/TimeOrNull" }
            merge_request:
              description: Merge request of `batch_id`.
              anyOf: [{ $ref: "#/components/schemas/MergeRequest" }, { type: "null" }]
            access_exists:
              description: >-
                Only for a grant or a revoke. Whether `subject_id` has the access now, also if another request has changed it since.
                Omitted if `binding` is hidden from the caller, and the request is not MERGED.
              type: boolean
            binding:
              description: >-
                The access now. `operation_id` is the request that led to this state. Null if that is another request, and the
                caller may not read the access.
              anyOf:
                - type: object
                  required: [status, operation_id, expires_at]
                  properties:
                    status: { $ref: "#/components/schemas/BindingStatus" }
                    operation_id: { $ref: "#/components/schemas/OperationId" }
                    expires_at: { $ref: "#/components/schemas/TimeOrNull" }
                - type: "null"
    Access:
      allOf:
        - $ref: "#/components/schemas/Origin"
        - type: object
          required: [subject_id, target_key, partition, status, attributes, requested_by, approval_ref, since, first_since, expires_at, operation_id, merge_request]
          properties:
            subject_id: { $ref: "#/components/schemas/RelationshipId" }
            target_key: { $ref: "#/components/schemas/RelationshipId" }
            partition: { $ref: "#/components/schemas/PartitionKey" }
            status:
              description: For a period, the state at its end. Only there, CLOSED is a role that had ended by then.
              anyOf: [{ $ref: "#/components/schemas/AccessStatus" }, { enum: [CLOSED] }]
            attributes:
              description: Role and other data of the grant; null if it has none, Muster no longer keeps them, or the caller may not see them.
              type: [object, "null"]
              additionalProperties: true
            requested_by:
              description: After a return to an earlier state, this, the approvers and the reason belong to the grant of that state.
              type: string
            approval_ref: { $ref: "#/components/schemas/TextOrNull" }
            since:
              description: Time of the last merge.
              $ref: "#/components/schemas/Time"
            first_since:
              description: When the access began. A change of its role or end keeps this time.
              $ref: "#/components/schemas/Time"
            adopted: { type: boolean, description: The access was on the target branch before `first_since`. Omitted if false. }
            earlier_approvers: { type: array, items: { type: string }, description: Of the earlier grants that the present one has changed. }
            earlier_reasons: { type: array, items: { type: string }, maxItems: 5, description: "Of these grants, the oldest first." }
            by_hand:
              description: The commit of a person that has given the access its present state.
              type: object
              required: [commit, author, confirmed]
              additionalProperties: false
              properties:
                commit: { type: string }
                author: { type: [string, "null"], description: "Its name in Git. Null: the commit has the edit, but an earlier one may have made it." }
                confirmed: { type: boolean, description: An operator has confirmed the edit with `adopt`. }
            afterwards: { $ref: "#/components/schemas/Afterwards" }
            may_end_role: { type: boolean, description: "The caller may send `DELETE /temporary-roles/{operation_id}`. Omitted if false." }
            earlier_break_glass: { type: boolean, description: One of these grants was a break-glass request. Omitted if false. }
            expires_at: { $ref: "#/components/schemas/TimeOrNull" }
            ended_at:
              description: Only for a period. When a later grant replaced this one, or the access ended. Omitted while it is in force.
              $ref: "#/components/schemas/Time"
            operation_id:
              description: The request that granted it.
              $ref: "#/components/schemas/OperationId"
            merge_request: { anyOf: [{ $ref: "#/components/schemas/MergeRequest" }, { type: "null" }] }
    DueReview:
      type: object
      required: [access, version, due_at, deadline, is_overdue, kept_at, may_decide]
      properties:
        access: { $ref: "#/components/schemas/Access" }
        version: { type: integer, description: A decision counts only while the access has this version. }
        due_at: { $ref: "#/components/schemas/Time" }
        deadline: { $ref: "#/components/schemas/Time" }
        is_overdue: { type: boolean, description: The deadline has passed. }
        kept_at: { $ref: "#/components/schemas/TimeOrNull" }
        may_decide: { type: boolean }
    ReviewDecision:
      type: object
      required:
        [review_id, subject_id, target_key, partition, granted_by, attributes, reviewer, reviewer_is, verdict, comment, due_at, decided_at,
         revoke_status, removed_at, merge_sha]
      properties:
        review_id: { type: string, description: A removal has the id of its revoke. }
        subject_id: { $ref: "#/components/schemas/RelationshipId" }
        target_key: { $ref: "#/components/schemas/RelationshipId" }
        partition: { $ref: "#/components/schemas/PartitionKey" }
        granted_by: { type: string, description: The grant that the reviewer saw. }
        attributes: { type: [object, "null"], additionalProperties: true }
        reviewer: { type: string }
        reviewer_is: { enum: [owner, operator] }
        verdict: { enum: [keep, remove] }
        comment: { $ref: "#/components/schemas/TextOrNull" }
        due_at: { $ref: "#/components/schemas/Time" }
        decided_at: { $ref: "#/components/schemas/Time" }
        revoke_status: { $ref: "#/components/schemas/TextOrNull" }
        removed_at: { $ref: "#/components/schemas/TimeOrNull" }
        merge_sha: { $ref: "#/components/schemas/TextOrNull" }
    Batch:
      type: object
      required:
        [batch_id, partition, status, trigger, requested_by, branch, step, start_sha, head_sha, merge_sha, fail_code, fail_cause, code,
         message, created_at, updated_at, progress_at, settled_at, settled_by, late_merged_at, member_count, merge_request]
      properties:
        batch_id: { $ref: "#/components/schemas/BatchId" }
        partition: { $ref: "#/components/schemas/PartitionKey" }
        status: { $ref: "#/components/schemas/BatchStatus" }
        trigger: { enum: [scheduled, manual, follow_up] }
        requested_by: { type: string }
        branch: { type: string, pattern: "^muster/" }
        step:
          description: The last step, or the last known status of the pipeline.
          type: string
        start_sha: { $ref: "#/components/schemas/TextOrNull" }
        head_sha: { $ref: "#/components/schemas/TextOrNull" }
        merge_sha: { $ref: "#/components/schemas/TextOrNull" }
        fail_code:
          description: Why the batch fails. Set when Muster decides this, before the batch is FAILED.
          $ref: "#/components/schemas/TextOrNull"
        step_in_words: { $ref: "#/components/schemas/StepInWords" }
        fail_cause:
          enum: [content, infrastructure, rejected, null]
        code:
          description: Why the batch ended or is BLOCKED.
          $ref: "#/components/schemas/TextOrNull"
        explanation: { $ref: "#/components/schemas/Explanation" }
        message: { $ref: "#/components/schemas/TextOrNull" }
        why: { $ref: "#/components/schemas/Why" }
        created_at: { $ref: "#/components/schemas/Time" }
        updated_at: { $ref: "#/components/schemas/Time" }
        progress_at: { $ref: "#/components/schemas/Time" }
        settled_at: { $ref: "#/components/schemas/TimeOrNull" }
        settled_by: { $ref: "#/components/schemas/TextOrNull" }
        late_merged_at: { $ref: "#/components/schemas/TimeOrNull" }
        member_count:
          description: Number of requests that the batch claimed.
          type: integer
        merge_request: { anyOf: [{ $ref: "#/components/schemas/MergeRequest" }, { type: "null" }] }
    Member:
      type: object
      required: [operation_id, position, outcome, evidence, status, action, subject_id, target_key]
      properties:
        operation_id: { $ref: "#/components/schemas/OperationId" }
        position: { type: integer }
        outcome:
          description: Result of the request in this batch; null while the batch is active.
          enum: [merged, requeued, rejected, failed, withdrawn, expelled, null]
        evidence: { $ref: "#/components/schemas/TextOrNull" }
        has_own_evidence: { type: boolean, description: "`evidence` is about this request, and not about the whole batch." }
        status:
          description: Current status of the request, which may be in a later batch.
          $ref: "#/components/schemas/RequestStatus"
        action: { $ref: "#/components/schemas/Action" }
        subject_id: { $ref: "#/components/schemas/RelationshipId" }
        target_key: { $ref: "#/components/schemas/RelationshipId" }
        summary: { $ref: "#/components/schemas/Summary" }
        is_rollback: { type: boolean, description: As for a request. }
    RequestGroup:
      type: object
      required: [count, requests]
      properties:
        count: { type: integer, description: Also counts the requests that the caller may not see. }
        requests: { type: array, description: Up to 12 that the caller may see., items: { $ref: "#/components/schemas/Request" } }
    Lane:
      type: object
      required: [partition, waiting, running, search, merged]
      properties:
        partition: { $ref: "#/components/schemas/PartitionKey" }
        waiting: { $ref: "#/components/schemas/RequestGroup" }
        running:
          description: The active batch. `note` and `checks` are empty unless the caller may see one of its members.
          type: [object, "null"]
          required: [members, usual_s, note, checks]
          properties:
            members: { $ref: "#/components/schemas/RequestGroup" }
            usual_s: { type: [integer, "null"], description: The median duration of the last merged batches. }
            note: { type: [string, "null"], description: The reviewers or checks that it waits for. }
            checks: { type: array, items: { type: string }, description: The partition's `required_checks`. }
        search:
          description: The members of a failed batch, while smaller batches find the cause.
          type: [object, "null"]
          required: [batch_id, suspects, cleared]
          properties:
            batch_id: { $ref: "#/components/schemas/BatchId" }
            suspects: { $ref: "#/components/schemas/RequestGroup" }
            cleared: { $ref: "#/components/schemas/RequestGroup" }
        merged:
          description: Up to two merged batches, the newest first.
          type: array
          items:
            type: object
            required: [batch, members]
            properties:
              batch: { $ref: "#/components/schemas/Batch" }
              members: { $ref: "#/components/schemas/RequestGroup" }
    Status:
      type: object
      required: [partitions, outbox, forges]
      properties:
        lanes: { type: array, description: "Only with `view=queue`: one for each open partition.", items: { $ref: "#/components/schemas/Lane" } }
        partitions:
          type: array
          items:
            type: object
            title: Partition
            required: [partition, project, target_branch, waiting, oldest_waiting_age_s, revokes, active_batch, paused, closed_at]
            properties:
              partition: { $ref: "#/components/schemas/PartitionKey" }
              project: { type: string }
              target_branch: { type: string }
              waiting: { type: integer }
              oldest_waiting_age_s: { type: [integer, "null"] }
              revokes:
                description: Accesses that are still in force after a request to revoke them. Ages count from that request.
                type: object
                required: [waiting, oldest_waiting_age_s, failed, oldest_failed_age_s]
                properties:
                  waiting: { type: integer }
                  oldest_waiting_age_s: { type: [integer, "null"] }
                  failed: { type: integer, description: Muster tries these again by itself. }
                  oldest_failed_age_s: { type: [integer, "null"] }
              not_applied:
                description: The merged requests that wait for a check that applies them. Omitted if there is none.
                type: object
                title: NotApplied
                required: [pending, failed, not_confirmed, overdue_revokes, oldest_age_s]
                properties:
                  pending: { type: integer }
                  failed: { type: integer }
                  not_confirmed: { type: integer }
                  overdue_revokes: { type: integer, description: The revokes among them that were merged more than `apply_limit_s` ago. }
                  oldest_age_s: { type: integer }
              active_batch:
                anyOf:
                  - type: object
                    title: ActiveBatch
                    required: [batch_id, status, step, age_s, progress_age_s, fail_code, code, merge_request]
                    properties:
                      batch_id: { $ref: "#/components/schemas/BatchId" }
                      status: { enum: [RUNNING, BLOCKED] }
                      step: { type: string }
                      step_in_words: { $ref: "#/components/schemas/StepInWords" }
                      age_s: { type: integer }
                      progress_age_s: { type: integer }
                      fail_code: { $ref: "#/components/schemas/TextOrNull" }
                      code: { $ref: "#/components/schemas/TextOrNull" }
                      explanation: { $ref: "#/components/schemas/Explanation" }
                      cannot_open:
                        description: The last attempt to make its commit and open its merge request has failed. Otherwise omitted.
                        type: boolean
                      merge_request: { anyOf: [{ $ref: "#/components/schemas/MergeRequest" }, { type: "null" }] }
                  - type: "null"
              paused:
                anyOf:
                  - type: object
                    required: [reason, by, until]
                    properties:
                      reason: { type: string }
                      by: { type: string }
                      until: { $ref: "#/components/schemas/TimeOrNull" }
                      except: { type: string, enum: [revokes], description: Rounds still claim revokes. }
                      cause: { type: string, description: "`operator`, `removal`, `lost_batches`, `lost_merges`, `pipeline_fails` or `fault`. Omitted if the reason is hidden." }
                      next_trial_at: { type: string, format: date-time, description: "Only with `pipeline_fails`: from this time on, a round repeats a request that has failed alone. Other requests do not wait for it. If one passes, the pause ends." }
                  - type: "null"
              failed_pipelines:
                description: The pipelines that have failed or did not finish since the last one that passed, among the last 200 batches. Omitted if there are none.
                type: object
                required: [count, since]
                properties:
                  count: { type: integer, description: "One for each batch, also if its jobs ran again." }
                  since: { $ref: "#/components/schemas/Time" }
              smaller_batches:
                description: A large commit was too slow, so batches take fewer requests. `resume` ends that earlier. Otherwise omitted.
                type: object
                required: [max_requests, until]
                properties:
                  max_requests: { type: integer }
                  until: { $ref: "#/components/schemas/Time" }
              frozen:
                description: The freeze that is in force, during which rounds claim only revokes, returns to an earlier role and the holds of an incident. Otherwise omitted.
                type: object
                required: [since, until, until_local]
                properties:
                  since: { $ref: "#/components/schemas/Time" }
                  until: { $ref: "#/components/schemas/Time" }
                  until_local: { type: string, description: "The end for people, such as `Mon 2027-01-04 08:00 Europe/Berlin`." }
              closed_at: { $ref: "#/components/schemas/TimeOrNull" }
        outbox:
          description: Effects that Muster has not performed yet.
          type: object
          required: [undelivered, overdue, lag_s, given_up]
          properties:
            undelivered: { type: integer }
            overdue: { type: integer }
            lag_s: { type: integer }
            given_up:
              description: Effects that Muster gave up after too many attempts. An operator must act.
              type: integer
        forges:
          description: State of each forge, from all processes. Empty until a forge limits calls, is down, or reports its rate limit.
          type: array
          items:
            type: object
            required: [forge, state, until, detail, budget, noted_at]
            properties:
              forge: { type: string, format: uri }
              state:
                description: >-
                  CLOSED: Muster calls the forge. LIMITED: the forge asked Muster to wait. DOWN: several calls in a row failed.
                enum: [CLOSED, LIMITED, DOWN]
              until:
                description: Muster does not call the forge before this time. Then it tests the forge with one call.
                $ref: "#/components/schemas/TimeOrNull"
              detail: { $ref: "#/components/schemas/TextOrNull" }
              budget:
                description: Remaining calls of the rate limit at `noted_at`.
                anyOf:
                  - type: object
                    required: [left, limit]
                    properties:
                      left: { type: integer }
                      limit: { type: integer }
                  - type: "null"
              noted_at: { type: string, format: date-time }
        behind:
          description: The partitions with commits that Muster has not read yet. Omitted if there is none.
          type: array
          items: { $ref: "#/components/schemas/Behind" }
    Behind:
      description: >-
        Commits that Muster has failed to read, or found at least ten seconds ago. A branch whose head Muster could not read for a
        minute counts, too. The lists of values and accesses may be out of date for their files. Muster reads them by itself.
      type: object
      required: [partition, since, age_s, file_count, files, has_unlisted, error]
      properties:
        partition: { $ref: "#/components/schemas/PartitionKey" }
        since: { $ref: "#/components/schemas/Time", description: When Muster found the oldest of these commits or first failed to read the head. }
        age_s: { type: integer }
        file_count: { type: integer }
        files:
          description: The first 20 paths. Empty unless the caller is an operator or a reader of the partition.
          type: array
          items: { type: string }
        has_unlisted: { type: boolean, description: More files may have changed. }
        warning: { type: string, description: All this in sentences. }
        error:
          description: Why the last attempt failed. Null if none has failed, and for a caller who gets no paths.
          $ref: "#/components/schemas/TextOrNull"
    Problem:
      description: RFC 9457.
      type: object
      required: [type, title, status, detail]
      properties:
        type: { type: string, format: uri-reference, pattern: "^/problems/" }
        unknown_subject: { $ref: "#/components/schemas/UnknownSubject" }
        unknown_target: { $ref: "#/components/schemas/TargetIsUnknown" }
        duplicate: { type: boolean, description: "True if this is the stored refusal of this idempotency key. The state may have changed since." }
        title: { type: string }
        status: { type: integer }
        detail: { type: string }
        conflict: { $ref: "#/components/schemas/Conflict" }
        code:
          description: >-
            Only if the type has several causes that a client may tell apart. `no_rule_for_target`: no rule covers the target, or only rules
            for operators do. `needs_reason`: send `reason`. `no_earlier_value`: the history has no value for a rollback.
          type: string
    InvalidRequest:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [errors]
          properties:
            type: { type: string, enum: [/problems/invalid-request] }
            errors:
              description: One sentence for each error.
              type: array
              minItems: 1
              items: { type: string }
            mistakes:
              description: The same errors in parts, for a client that has its own names for the fields.
              type: array
              items:
                type: object
                required: [code, field, says, form]
                properties:
                  code: { type: string, enum: [missing, unknown, not_stored, invalid] }
                  field: { type: [string, "null"], description: "The member, header or query parameter that is wrong, if it is a single one." }
                  says: { type: string, description: "The words after the field's name. If the sentence does not begin with that name, a colon and the whole sentence." }
                  form: { type: string, enum: [predicate, heading, sentence], description: "Only a `predicate` needs the field's name. Otherwise `says` is complete behind its colon." }
    NoPrincipal:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/no-principal] } }
    NotAllowed:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/not-allowed] } }
    NotFound:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/not-found] } }
    InternalError:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/internal-error] } }
    NotAuthentic:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/not-authentic] } }
    NotAnOperator:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/not-an-operator] } }
    Conflict:
      description: >-
        In each 409 of an admission. `already_so`: the access is as the request wants it; with `duplicate`, it was so at the first call.
        `try_later`: the obstacle can end, and the same request can then succeed. `refused`: the key keeps this answer.
      type: string
      enum: [already_so, try_later, refused]
    UnknownSubject:
      description: >-
        In each `binding-held` of a revoke. True if Muster has never had a request, an access or a link with this name, for any target.
        The name may be misspelt.
      type: boolean
    TargetIsUnknown:
      description: In each `binding-held` of a revoke. True if Muster has never seen this target. The name may be misspelt.
      type: boolean
    BindingHeld:
      description: >-
        The state of the access does not allow this action. You can grant REJECTED and CLOSED accesses again. You can change the
        content or end of an ACTIVE access by a grant. You can revoke ACTIVE and CHANGING accesses.
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [binding]
          properties:
            type: { type: string, enum: [/problems/binding-held] }
            unknown_subject: { $ref: "#/components/schemas/UnknownSubject" }
            unknown_target: { $ref: "#/components/schemas/TargetIsUnknown" }
            conflict: { $ref: "#/components/schemas/Conflict" }
            binding:
              description: >-
                Status and last request of the access; null if there never was an access. The status is REVOKING also for an ACTIVE
                access whose end has passed, if the grant has no new end or no grant of the access was merged.
              anyOf:
                - type: object
                  required: [status, operation_id]
                  properties:
                    status: { $ref: "#/components/schemas/BindingStatus" }
                    operation_id:
                      description: Null if the caller may not see this request.
                      anyOf: [{ $ref: "#/components/schemas/OperationId" }, { type: "null" }]
                - type: "null"
    SeatsExhausted:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [capacity, used]
          properties:
            type: { type: string, enum: [/problems/seats-exhausted] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            capacity: { type: integer }
            used: { type: integer }
    StaleSequence:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [sequence, operation_id]
          properties:
            type: { type: string, enum: [/problems/stale-sequence] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            sequence: { type: integer, description: "The higher sequence, or the request's own if a later change has no number." }
            merged: { type: boolean, description: "Whether its request has landed. If not, it can still give its number back." }
            without_value: { type: array, items: { type: string }, description: The places that have no value of either change. Omitted if there are none. }
            operation_id: { $ref: "#/components/schemas/OperationId" }
    PlaceHeld:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [operation_id]
          properties:
            type: { type: string, enum: [/problems/place-held] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            operation_id: { $ref: "#/components/schemas/OperationId" }
    TooManyWaiting:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [waiting_max]
          properties:
            type: { type: string, enum: [/problems/too-many-waiting] }
            waiting_max: { type: integer }
            needs_decisions: { type: boolean, description: "The limit is that of open proposals, so no round makes room. Omitted if false." }
    TargetClosed:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties:
            type: { type: string, enum: [/problems/target-closed] }
            conflict: { $ref: "#/components/schemas/Conflict" }
    PartitionClosed:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [partition]
          properties:
            type: { type: string, enum: [/problems/partition-closed] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            partition: { $ref: "#/components/schemas/PartitionKey" }
    TooLarge:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [bytes, bytes_max]
          properties:
            type: { type: string, enum: [/problems/too-large] }
            bytes: { type: integer }
            is_bytes_exact: { type: boolean, description: "If false, Muster has stopped reading, and the body has at least `bytes`." }
            bytes_max: { enum: [262144, 1048576, 4194304, 5242880] }
    IdempotencyKeyReused:
      description: It has `operation_id` or `proposal_id`, unless the first call with this key was refused.
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties:
            type: { type: string, enum: [/problems/idempotency-key-reused] }
            proposal_id: { $ref: "#/components/schemas/ProposalId" }
            operation_id:
              description: The request that the key belongs to.
              $ref: "#/components/schemas/OperationId"
    UnknownTarget:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/unknown-target] } }
    TwoReadings:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [readings]
          properties:
            type: { type: string, enum: [/problems/two-readings] }
            readings:
              type: array
              items: { $ref: "#/components/schemas/Reading" }
    Reading:
      description: To choose it, repeat the query with its `to`, and with its `key` unless that is null.
      type: object
      required: [meaning, key, to, values]
      properties:
        meaning: { type: string, enum: [undo_commit, go_further, keep] }
        key: { $ref: "#/components/schemas/TextOrNull" }
        to: { type: string }
        values: { $ref: "#/components/schemas/ChangedValues" }
    RequestEnded:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [request]
          properties:
            type: { type: string, enum: [/problems/request-ended] }
            request: { $ref: "#/components/schemas/RequestState" }
    Overtaken:
      description: The key belongs to an item of a batch call, and Muster has accepted a later item of that call for the same access.
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties:
            type: { type: string, enum: [/problems/overtaken] }
            conflict: { $ref: "#/components/schemas/Conflict" }
    ProposalOpen:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [proposal_id]
          properties:
            type: { type: string, enum: [/problems/proposal-open] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            proposal_id:
              description: Null if the caller may not see this proposal.
              anyOf: [{ $ref: "#/components/schemas/ProposalId" }, { type: "null" }]
    ProposalEnded:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - required: [proposal_id, proposal_status]
          properties:
            type: { type: string, enum: [/problems/proposal-ended] }
            conflict: { $ref: "#/components/schemas/Conflict" }
            proposal_id: { $ref: "#/components/schemas/ProposalId" }
            proposal_status: { $ref: "#/components/schemas/ProposalStatus" }
    AlreadyDecided:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/already-decided] } }
    OtherContent:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/other-content] } }
    RulesUnconfirmed:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/rules-unconfirmed] } }
    PartitionNotConfigured:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/partition-not-configured] } }
    TryAgain:
      description: Another request changed the state first.
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/try-again] } }
    Unavailable:
      allOf:
        - $ref: "#/components/schemas/Problem"
        - properties: { type: { type: string, enum: [/problems/unavailable] } }
