AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31
Description: Muster, which lands approved change requests on a Git repository as one merge request per round. docs/guides/AWS.md says how to deploy it.

#   people, CI jobs ---> API Gateway ---> admit ---------+
#   EventBridge schedule, or by hand ---> claim-round ---+---> MySQL: guarded transactions of the crate `shared`
#   forge ---> webhook ---> SQS --------> settle --------+       |
#   EventBridge schedule ---------------> sweep ---------+       v
#                                                              outbox ---> one merge request for each round
#
# The other functions receive webhooks, serve operators, post to a chat, and update the database's tables.
# `make watch` runs all functions on your machine, under `cargo lambda watch`.
#
# The resources begin with these four functions. A repeated block is written once: `&name` marks it, `*name` repeats it, and
# `<<` adds its entries to a map. SAM writes them out before CloudFormation gets the template.

Metadata:
  AWS::CloudFormation::Interface:
    ParameterGroups:
      - Label: { default: Forge }
        Parameters: [Forge, ForgeUrl, ForgeAppId]
      - Label: { default: Database }
        Parameters: [DatabaseHost, DatabasePort, DatabaseName, DatabaseAdminSecret, DatabaseCa, DatabaseCaLayer]
      - Label: { default: Network and address }
        Parameters: [VpcId, SubnetIds, DatabaseSecurityGroup, Endpoints, VpcCidr, DomainName, CertificateArn, CommandUrl]
      - Label: { default: Callers and operators }
        Parameters: [CallersSignInWith, JwtIssuer, JwtAudience, JwtScopes, MemberClaims, PersonClaim, NamesClaim,
          GroupsClaim, AssumeEmailVerified, OperatorClaim, OperatorValue, StrictTargets]
      - Label: { default: Sign-in of the page and the command }
        Parameters: [PageClientId, PageScope, PageToken, PageTokenOrigin, PageAudience, LoginClientId, LoginClientSecret,
          LoginPort]
      - Label: { default: Chat and events }
        Parameters: [NotifyForm, NotifyEvents, PublicUrl, EventsUrl, EventsVisibilitySeconds]
      - Label: { default: Alarms and logs }
        Parameters: [AlarmEmail, DatabaseInstance, DatabaseConnectionsMax, LogRetentionDays, Tracing]
      - Label: { default: Schedules }
        Parameters: [RoundSchedule, SweepSchedule, AuditSchedule]
      - Label: { default: Capacity }
        Parameters: [Architecture, ReserveConcurrency, AdmitConcurrency, SettleConcurrency, ReadsConcurrency, ApiRateLimit, ApiBurstLimit,
          AdmitCapacityProviderArn, HotRowMode, HotRowGroupMax, HotRowWaitingMax]
      - Label: { default: Secrets and permissions }
        Parameters: [SecretName, SecretVersionId, SecretsReadAt, SecretsKeyArn, PermissionsBoundary]
      - Label: { default: Local development }
        Parameters: [Stage, DatabaseUrl, ForgeToken, WebhookToken, NotifyUrl, DevPrincipal]
      - Label: { default: Not needed for a new stack }
        Parameters: [GitlabUrl, GitlabToken]

# With Stage=prod, no parameter is a secret. None has NoEcho, because sam deploy --guided would then refuse an empty answer.
Parameters:
  # --- forge ---------------------------------------------------------------------------------------------------------
  Forge:
    Type: String
    Default: gitlab
    AllowedValues: [gitlab, gitea, github]
    Description: Kind of the Git server. gitea is also for Forgejo.
  ForgeUrl:
    Type: String
    Default: ""
    AllowedPattern: (https?://[^/\s]+\S*)?
    ConstraintDescription: must be a URL such as https://git.example.com
    Description: >-
      Root URL of the forge. Use https, because each call sends the token. With VpcId the port must be 443: the functions' security
      group allows only this port and the database's.
  ForgeAppId:
    Type: String
    Default: ""
    AllowedPattern: "[A-Za-z0-9.]{0,64}"
    Description: >-
      App ID or Client ID of your GitHub App, only with Forge=github. The forge's token is then the App's private key. Empty
      means a personal token.

  # --- database ------------------------------------------------------------------------------------------------------
  DatabaseHost:
    Type: String
    Default: ""
    AllowedPattern: "[A-Za-z0-9.-]{0,253}"
    Description: >-
      Host of the MySQL server. The stack then generates its secrets, and creates and migrates its database. Empty means that
      you create the secrets of SecretName, and invoke migrate.
  DatabasePort:
    Type: Number
    Default: 3306
    MinValue: 1
    MaxValue: 65535
    Description: Port of the database. With VpcId, the functions' security group allows it.
  DatabaseName:
    Type: String
    Default: muster
    AllowedPattern: "[A-Za-z0-9_]{1,64}"
    Description: Name of the database on DatabaseHost. Each stack needs its own.
  DatabaseAdminSecret:
    Type: String
    Default: ""
    AllowedPattern: (arn:[^\s#]+:secretsmanager:[^\s#]+:secret:[^\s#]+)?
    Description: >-
      Complete ARN of a secret with username and password of the server's administrator, as RDS manages it. Only the function
      migrate reads it. Only with DatabaseHost.
  DatabaseCa:
    Type: String
    Default: rds
    AllowedPattern: (rds|/\S+)?
    Description: >-
      Authorities that the functions trust for the database's certificate, besides public ones. rds: those of Amazon RDS and
      Aurora. A path such as /opt/ca.pem: those in this PEM file of DatabaseCaLayer. Empty: no others.
  DatabaseCaLayer:
    Type: String
    Default: ""
    AllowedPattern: (arn:\S+:layer:\S+:[0-9]+)?
    Description: ARN of the Lambda layer version with DatabaseCa's file. Its files are below /opt.

  # --- network and address -------------------------------------------------------------------------------------------
  VpcId:
    Type: String
    Default: ""
    AllowedPattern: (vpc-[0-9a-f]+)?
    Description: VPC of the functions, to reach the database. Empty means outside any VPC.
  SubnetIds:
    Type: CommaDelimitedList
    Default: ""
    Description: Private subnets in two or more zones, with a route to the forge (NAT gateway or inside the VPC). Only with VpcId.
  DatabaseSecurityGroup:
    Type: String
    Default: ""
    AllowedPattern: (sg-[0-9a-f]+)?
    Description: Security group of the database. The stack adds a rule to it that accepts the functions. Only with VpcId.
  Endpoints:
    Type: String
    Default: none
    AllowedValues:
      - none
      - sqs
      - lambda
      - secretsmanager
      - sqs-lambda
      - sqs-secretsmanager
      - lambda-secretsmanager
      - sqs-lambda-secretsmanager
    Description: >-
      Interface endpoints to create in VpcId, if subnets have no NAT gateway. Choose those that the VPC lacks: an endpoint takes
      over its service's name for the whole VPC, which needs enableDnsSupport and enableDnsHostnames. The functions call all
      three services. With DatabaseHost, migrate also needs a route to S3, such as a gateway endpoint.
  VpcCidr:
    Type: String
    Default: 0.0.0.0/0
    AllowedPattern: "[0-9.]+/[0-9]{1,2}"
    Description: >-
      Address range that the endpoints accept. Give the VPC's own, because all its workloads use them. The default accepts all
      traffic that reaches their private addresses.
  DomainName:
    Type: String
    Default: ""
    AllowedPattern: "[a-z0-9.-]{0,253}"
    Description: Your own domain name for the API, such as muster.example.com. Point it to the output DomainTarget.
  CertificateArn:
    Type: String
    Default: ""
    AllowedPattern: (arn:\S+:acm:\S+:certificate/\S+)?
    Description: Certificate of DomainName, in AWS Certificate Manager of this region.
  CommandUrl:
    Type: String
    Default: ""
    AllowedPattern: ((https://[A-Za-z0-9.-]+|http://127\.0\.0\.1)(:[0-9]{1,5})?(/[A-Za-z0-9._~%+/-]*)?)?
    ConstraintDescription: must be the https address of a folder, without a password or a query, such as https://files.example.com/muster
    Description: Folder with muster-Linux-x86_64 and its .sha256 from make package. CI jobs download the command from there, without sign-in.

  # --- callers and operators -----------------------------------------------------------------------------------------
  CallersSignInWith:
    Type: String
    Default: iam
    AllowedValues: [iam, jwt, tokens]
    Description: >-
      tokens: the functions accept people's tokens from JwtIssuer, and the CI jobs and API tokens in the output CallersSecret.
      jwt: API Gateway accepts only tokens from JwtIssuer. iam: callers sign their requests (SigV4) and need the policy of the
      output CallerPolicyArn.
  JwtIssuer:
    Type: String
    Default: ""
    AllowedPattern: (https?://\S+)?
    Description: >-
      Issuer of people's tokens, exactly as in their claim iss. With CallersSignInWith=tokens, the functions read its keys. With
      jwt, API Gateway reads them over the internet, and accepts only RSA signatures.
  JwtAudience:
    Type: CommaDelimitedList
    Default: muster
    Description: Accepted audiences of a token from JwtIssuer.
  JwtScopes:
    Type: CommaDelimitedList
    Default: ""
    Description: >-
      A token must have one of these scopes, in its claim scope or scp. Empty accepts any token of the issuer for the audience,
      ID tokens too. Only with CallersSignInWith=jwt.
  MemberClaims:
    Type: String
    Default: ""
    AllowedPattern: '(\{.+=.+\}|[^=,"]+=[^,"]+(,[^=,"]+=[^,"]+)*)?'
    ConstraintDescription: must be NAME=VALUE, or several of them with commas
    Description: >-
      Claims that a token from JwtIssuer must have, such as hd=example.com. Separate several with commas. Empty lets each account of
      the issuer sign in. With a public issuer, the API does not start without it.
  PersonClaim:
    Type: String
    Default: ""
    Description: Claim of a token that names the person, such as email. Users must not be able to change it. Without it, no caller can approve.
  NamesClaim:
    Type: String
    Default: ""
    Description: Claim of a token with other names of the person, such as a login. Users must not be able to change it.
  GroupsClaim:
    Type: String
    Default: groups
    Description: Claim of a token that lists the caller's groups. A dot leads into an object, as in realm_access.roles.
  AssumeEmailVerified:
    Type: String
    Default: "false"
    AllowedValues: ["true", "false"]
    Description: Accept an address without the claim email_verified. Only if JwtIssuer never sends it, and users cannot choose their addresses.
  OperatorClaim:
    Type: String
    Default: groups
    AllowedPattern: "[A-Za-z0-9_.:/-]{1,128}"
    Description: >-
      Field that makes a caller an operator of the API. tokens and jwt: a claim of the token. iam: userArn, userId, accountId or
      principalOrgId; with the default, groups, no caller is an operator. Operators may give orders by POST /ops, except
      those by accountId or principalOrgId.
  OperatorValue:
    Type: String
    Default: muster-operators
    MinLength: 1
    MaxLength: 512
    Description: >-
      Value of OperatorClaim for operators. tokens and jwt: the claim, or one item of its list. iam: the whole field. All sessions of a
      role have the userArn arn:aws:sts::ACCOUNT:assumed-role/ROLE.
  StrictTargets:
    Type: String
    Default: "false"
    AllowedValues: ["true", "false"]
    Description: Refuse requests for a target that no operator has set up.

  # --- sign-in of the page and the command ---------------------------------------------------------------------------
  PageClientId:
    Type: String
    Default: ""
    Description: >-
      Client id with which users of the page (GET / of the API) sign in at JwtIssuer. It is a public client with PKCE, and its
      redirect URL is the API's root. Empty: no sign-in on the page.
  PageScope:
    Type: String
    Default: openid
    Description: Scopes that the page asks for, separated by spaces. If you set JwtScopes, include one of them.
  PageToken:
    Type: String
    Default: access
    AllowedValues: [access, id]
    Description: Token that the page and muster login send. With id, JwtAudience must contain their client ids, and JwtScopes must be empty.
  PageTokenOrigin:
    Type: String
    Default: ""
    AllowedPattern: (https?://[^/\s]+)?
    Description: Scheme and host of JwtIssuer's token endpoint, if they differ from the issuer's, as with Amazon Cognito.
  PageAudience:
    Type: String
    Default: ""
    Description: The parameter audience that the page and muster login send to JwtIssuer. Auth0 needs it.
  LoginClientId:
    Type: String
    Default: ""
    Description: Client id of muster login. Empty uses PageClientId.
  LoginClientSecret:
    Type: String
    Default: ""
    Description: Secret of LoginClientId, which Google gives to installed programs. It is public, because GET /sign-in shows it.
  LoginPort:
    Type: String
    Default: ""
    AllowedPattern: "[0-9]{0,5}"
    Description: Port of the redirect URL of muster login, http://127.0.0.1:PORT/. Empty uses a free port.

  # --- chat and events -----------------------------------------------------------------------------------------------
  NotifyForm:
    Type: String
    Default: ""
    AllowedValues: ["", json, slack, teams]
    Description: >-
      Format of the messages that the function notify sends. json: the event itself. slack: for an incoming webhook. teams: for
      a workflow that accepts webhook requests. The output NotifyUrlSecret says where to store the address. With VpcId its port must be
      443. Empty: no messages and no function notify.
  NotifyEvents:
    Type: String
    Default: request.merged,request.rejected,request.failed,request.apply_failed,request.apply_not_confirmed,request.apply_replaced,batch.blocked,request.break_glass,proposal.opened,proposal.approved,proposal.denied,proposal.withdrawn,proposal.expired,proposal.refused,access.ending,review.overdue,review.due,batch.review_needed,partition.paused,partition.resumed
    Description: Event types to send, separated by commas. docs/reference/EVENTS.md lists them. Only with NotifyForm.
  PublicUrl:
    Type: String
    Default: ""
    AllowedPattern: (https?://[^?# ]+)?
    Description: Address of Muster's page, for the links in chat messages. Empty - the address of DomainName, or else of the API.
  EventsUrl:
    Type: String
    Default: ""
    AllowedPattern: (https?://[^/@ ]+(/\S*)?)?
    Description: >-
      Address of your program, which gets every event with a signature. The output EventsSigningKeySecret names the key. Every viewer
      of the account can read this address, so put no password into it. With VpcId the port must be 443, so use https: the functions'
      security group allows only this port and the database's. Empty - no function program.
  EventsVisibilitySeconds:
    Type: Number
    Default: 360
    MinValue: 30
    MaxValue: 43200
    Description: Visibility time-out of the queue events. At least six times the time-out of the function that reads it.

  # --- alarms and logs -----------------------------------------------------------------------------------------------
  AlarmEmail:
    Type: String
    Default: ""
    AllowedPattern: (\S+@\S+)?
    Description: Email address for alarms. Its owner must confirm once. Empty adds no subscription to the topic AlarmTopicArn.
  DatabaseInstance:
    Type: String
    Default: ""
    AllowedPattern: "[A-Za-z0-9-]{0,63}"
    Description: >-
      Identifier of the RDS instance, or of the writer of an Aurora cluster. It turns on alarms for CPU, memory, connections and
      free storage (no storage alarm for Aurora, which has no such limit).
  DatabaseConnectionsMax:
    Type: Number
    Default: 60
    MinValue: 1
    MaxValue: 16000
    Description: >-
      Connections at which the alarm database-connections rings: 80 % of max_connections. Only with DatabaseInstance.
  LogRetentionDays:
    Type: Number
    Default: 30
    AllowedValues: [1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731]
    Description: Days for which CloudWatch keeps the logs. The database keeps the history of requests separately.
  Tracing:
    Type: String
    Default: PassThrough
    AllowedValues: [PassThrough, Active]
    Description: Active records the functions' calls in AWS X-Ray, at extra cost.

  # --- schedules -----------------------------------------------------------------------------------------------------
  RoundSchedule:
    Type: String
    Default: rate(1 minute)
    AllowedPattern: (rate|cron)\(.+\)
    Description: Schedule of the rounds.
  SweepSchedule:
    Type: String
    Default: rate(1 minute)
    AllowedPattern: (rate|cron)\(.+\)
    Description: >-
      When sweeps settle batches without a webhook, find time-outs and perform overdue effects. At least every 10 minutes, or
      the alarm sweep-silent rings.
  AuditSchedule:
    Type: String
    Default: rate(1 hour)
    AllowedPattern: (rate|cron)\(.+\)
    Description: >-
      When audits check the invariants in the database, on the forge and in Git. A broken invariant stops rounds. At least every 6
      hours, or the alarm audit-silent rings.

  # --- capacity ------------------------------------------------------------------------------------------------------
  Architecture:
    Type: String
    Default: arm64
    AllowedValues: [arm64, x86_64]
    Description: Processor architecture. Give it to both sam build and sam deploy.
  ReserveConcurrency:
    Type: String
    Default: "true"
    AllowedValues: ["true", "false"]
    Description: >-
      Reserve concurrent executions for each function: 41 in all with the defaults. Set it to false if the account's limit
      leaves fewer than 100 unreserved, as in a new account.
  AdmitConcurrency:
    Type: Number
    Default: 20
    MinValue: 1
    MaxValue: 1000
    Description: Concurrent executions of admit. Each holds one connection, and is busy for some 10 ms per request.
  SettleConcurrency:
    Type: Number
    Default: 2
    MinValue: 2
    MaxValue: 100
    Description: Concurrent executions of settle. 1 per 4 partitions is enough.
  ReadsConcurrency:
    Type: Number
    Default: 5
    MinValue: 1
    MaxValue: 1000
    Description: Concurrent executions of reads, which answers muster get. Each holds one connection, and waits for the forge.
  ApiRateLimit:
    Type: Number
    Default: 100
    MinValue: 1
    MaxValue: 10000
    Description: Requests per second that each API route accepts before it answers 429.
  ApiBurstLimit:
    Type: Number
    Default: 200
    MinValue: 1
    MaxValue: 5000
    Description: Requests that a route accepts at once before it answers 429.
  AdmitCapacityProviderArn:
    Type: String
    Default: ""
    AllowedPattern: (arn:\S+:lambda:\S+:capacity-provider:\S+)?
    Description: >-
      Capacity provider of Lambda Managed Instances for admit. One process then has up to 64 requests at once, and admits those
      for one target together. The provider's network must reach the database. Not run on AWS; see docs/HOT_ROW.md.
  HotRowMode:
    Type: String
    Default: auto
    AllowedValues: ["off", auto]
    Description: >-
      How a process admits requests for one target that arrive at the same time. auto: together. off: each
      by itself. See docs/HOT_ROW.md.
  HotRowGroupMax:
    Type: Number
    Default: 1000
    MinValue: 1
    MaxValue: 1000
    Description: Limit of requests that a process admits together.
  HotRowWaitingMax:
    Type: Number
    Default: 10000
    MinValue: 1
    MaxValue: 100000
    Description: Limit of requests that wait in one process for one target. Above it, the answer is 503.

  # --- secrets and permissions ---------------------------------------------------------------------------------------
  SecretName:
    Type: String
    Default: muster
    AllowedPattern: "[A-Za-z0-9/_+=.@-]{1,240}"
    Description: >-
      Only without DatabaseHost: name of your own secret in Secrets Manager, with the keys webhook_token and gitlab_token (or
      gitea_token or github_token, as Forge says). Six more secrets have the key database_url: SecretName/admit, /claim-round,
      /settle, /sweep, /ops and /migrate. Its value is mysql://user:password@host:port/database, with the password percent-encoded.
  SecretVersionId:
    Type: String
    Default: ""
    AllowedPattern: "[A-Za-z0-9-]{0,64}"
    Description: Version of the secret SecretName. Empty means the current version.
  SecretsReadAt:
    Type: String
    Default: ""
    AllowedPattern: "[A-Za-z0-9:._+-]{0,64}"
    Description: >-
      Any text, such as the time. With a new text, the deployment restarts every function. It also copies webhook_token and
      notify_url from the secret SecretName again, or with DatabaseHost runs migrate again.
  SecretsKeyArn:
    Type: String
    Default: ""
    AllowedPattern: (arn:\S+:kms:\S+:key/\S+)?
    Description: >-
      ARN of your own KMS key, if it encrypts the secrets. The functions may then use it. Empty means the key of Secrets
      Manager.
  PermissionsBoundary:
    Type: String
    Default: ""
    AllowedPattern: (arn:\S+:iam::\S+:policy/\S+)?
    Description: ARN of the permissions boundary for every role of this stack, if the account needs one.

  # --- local development ---------------------------------------------------------------------------------------------
  Stage:
    Type: String
    Default: prod
    AllowedValues: [prod, local]
    Description: local is for a developer's machine. It takes secrets as parameters and accepts requests without a token.
  DatabaseUrl:
    Type: String
    Default: ""
    Description: Only with Stage=local.
  ForgeToken:
    Type: String
    Default: ""
    Description: Only with Stage=local.
  WebhookToken:
    Type: String
    Default: ""
    Description: Only with Stage=local.
  NotifyUrl:
    Type: String
    Default: ""
    Description: Address to which notify posts. Only with Stage=local.
  DevPrincipal:
    Type: String
    Default: ""
    Description: Name that every caller gets. Only with Stage=local.

  # --- not needed for a new stack ------------------------------------------------------------------------------------
  GitlabUrl:
    Type: String
    Default: ""
    AllowedPattern: (https?://[^/\s]+\S*)?
    ConstraintDescription: must be a URL such as https://gitlab.example.com
    Description: Another name of ForgeUrl, only with Forge=gitlab. Give one of the two.
  GitlabToken:
    Type: String
    Default: ""
    Description: Another name of ForgeToken, only with Forge=gitlab.

Rules:
  TheForgeHasOneAddress:
    Assertions:
      - Assert: !Or [!Not [!Equals [!Ref ForgeUrl, ""]], !Not [!Equals [!Ref GitlabUrl, ""]]]
        AssertDescription: "Give the address of your forge in ForgeUrl"
      - Assert: !Or [!Equals [!Ref ForgeUrl, ""], !Equals [!Ref GitlabUrl, ""]]
        AssertDescription: "ForgeUrl and GitlabUrl name the same setting; make one of them empty"
  OnlyGithubTakesAnApp:
    RuleCondition: !Not [!Equals [!Ref Forge, github]]
    Assertions:
      - Assert: !Equals [!Ref ForgeAppId, ""]
        AssertDescription: "ForgeAppId needs Forge=github"
  OtherForgesTakeNoSettingsOfGitlab:
    RuleCondition: !Not [!Equals [!Ref Forge, gitlab]]
    Assertions:
      - Assert: !And [!Equals [!Ref GitlabUrl, ""], !Equals [!Ref GitlabToken, ""]]
        AssertDescription: "Forge=gitea and Forge=github take ForgeUrl and ForgeToken, not GitlabUrl or GitlabToken"
  LocalNeedsItsSecrets:
    RuleCondition: !Equals [!Ref Stage, local]
    Assertions:
      - Assert: !Not [!Equals [!Ref DatabaseUrl, ""]]
        AssertDescription: "Stage=local takes DatabaseUrl as a parameter"
      - Assert: !Or [!Not [!Equals [!Ref ForgeToken, ""]], !Not [!Equals [!Ref GitlabToken, ""]]]
        AssertDescription: "Stage=local takes ForgeToken as a parameter"
      - Assert: !Not [!Equals [!Ref WebhookToken, ""]]
        AssertDescription: "Stage=local takes WebhookToken as a parameter"
      - Assert: !Equals [!Ref DatabaseHost, ""]
        AssertDescription: "Stage=local takes DatabaseUrl, not DatabaseHost"
  OnlyLocalTakesSecretsAsParameters:
    RuleCondition: !Equals [!Ref Stage, prod]
    Assertions:
      - Assert: !Equals [!Ref DatabaseUrl, ""]
        AssertDescription: "DatabaseUrl is for Stage=local; with Stage=prod, it belongs in Secrets Manager"
      - Assert: !Equals [!Ref ForgeToken, ""]
        AssertDescription: "ForgeToken is for Stage=local; with Stage=prod, it belongs in Secrets Manager"
      - Assert: !Equals [!Ref GitlabToken, ""]
        AssertDescription: "GitlabToken is for Stage=local; with Stage=prod, it belongs in Secrets Manager"
      - Assert: !Equals [!Ref WebhookToken, ""]
        AssertDescription: "WebhookToken is for Stage=local; with Stage=prod, it belongs in Secrets Manager"
      - Assert: !Equals [!Ref NotifyUrl, ""]
        AssertDescription: "NotifyUrl is for Stage=local; with Stage=prod, it belongs in Secrets Manager"
      - Assert: !Equals [!Ref DevPrincipal, ""]
        AssertDescription: "DevPrincipal is for Stage=local: it would let every caller in"
  TokensNeedAnIssuer:
    RuleCondition: !Equals [!Ref CallersSignInWith, jwt]
    Assertions:
      - Assert: !Not [!Equals [!Ref JwtIssuer, ""]]
        AssertDescription: "CallersSignInWith=jwt needs JwtIssuer"
  APublicIssuerNeedsMembers:
    # The functions know more such issuers. For the usual ones, the deployment fails before the API stops.
    RuleCondition: !Equals [!Ref MemberClaims, ""]
    Assertions:
      - Assert: !Not
          - Fn::Contains:
              - ["https://accounts.google.com", "https://gitlab.com", "https://gitea.com", "https://gitea.com/", "https://codeberg.org",
                 "https://codeberg.org/", "https://token.actions.githubusercontent.com"]
              - !Ref JwtIssuer
        AssertDescription: "Anyone can get an account at this JwtIssuer; set MemberClaims, such as hd=example.com"
  FunctionsCheckEveryToken:
    RuleCondition: !Equals [!Ref CallersSignInWith, tokens]
    Assertions:
      - Assert: !EachMemberEquals [!Ref JwtScopes, ""]
        AssertDescription: "CallersSignInWith=tokens checks no scopes; make JwtScopes empty"
      - Assert: !Equals [!Ref DevPrincipal, ""]
        AssertDescription: "CallersSignInWith=tokens takes no DevPrincipal"
  AHostNeedsAnAdministrator:
    RuleCondition: !Not [!Equals [!Ref DatabaseHost, ""]]
    Assertions:
      - Assert: !Not [!Equals [!Ref DatabaseAdminSecret, ""]]
        AssertDescription: "DatabaseHost needs DatabaseAdminSecret"
  AnAdministratorNeedsAHost:
    RuleCondition: !Equals [!Ref DatabaseHost, ""]
    Assertions:
      - Assert: !Equals [!Ref DatabaseAdminSecret, ""]
        AssertDescription: "DatabaseAdminSecret needs DatabaseHost"
  AVpcNeedsSubnets:
    RuleCondition: !Not [!Equals [!Ref VpcId, ""]]
    Assertions:
      - Assert: !Not [!EachMemberEquals [!Ref SubnetIds, ""]]
        AssertDescription: "VpcId needs SubnetIds"
  ADomainNeedsACertificate:
    RuleCondition: !Not [!Equals [!Ref DomainName, ""]]
    Assertions:
      - Assert: !Not [!Equals [!Ref CertificateArn, ""]]
        AssertDescription: "DomainName needs CertificateArn"
  EndpointsNeedAVpc:
    RuleCondition: !Equals [!Ref VpcId, ""]
    Assertions:
      - Assert: !Equals [!Ref Endpoints, none]
        AssertDescription: "Endpoints needs VpcId"
      - Assert: !Equals [!Ref DatabaseSecurityGroup, ""]
        AssertDescription: "DatabaseSecurityGroup needs VpcId"

Conditions:
  IsLocal: !Equals [!Ref Stage, local]
  NotLocal: !Not [!Condition IsLocal]
  Generates: !Not [!Equals [!Ref DatabaseHost, ""]]
  GatewayChecksTokens: !Equals [!Ref CallersSignInWith, jwt]
  FunctionsCheckTokens: !Equals [!Ref CallersSignInWith, tokens]
  CallersHaveTokens: !Or [!Condition GatewayChecksTokens, !Condition FunctionsCheckTokens]
  WithIssuer: !And [!Condition CallersHaveTokens, !Not [!Equals [!Ref JwtIssuer, ""]]]
  PageSignsIn: !And [!Condition WithIssuer, !Not [!Equals [!Ref PageClientId, ""]]]
  CallersSign: !And [!Condition NotLocal, !Not [!Condition CallersHaveTokens]]
  OnInstances: !Not [!Equals [!Ref AdmitCapacityProviderArn, ""]]
  Reserve: !Equals [!Ref ReserveConcurrency, "true"]
  ReserveAdmit: !And [!Condition Reserve, !Not [!Condition OnInstances]]
  InVpc: !Not [!Equals [!Ref VpcId, ""]]
  OpensDatabase: !And [!Condition InVpc, !Not [!Equals [!Ref DatabaseSecurityGroup, ""]]]
  WithEndpoints: !And [!Condition InVpc, !Not [!Equals [!Ref Endpoints, none]]]
  WithSqsEndpoint: !And
    - !Condition InVpc
    - !Or
      - !Equals [!Ref Endpoints, sqs]
      - !Equals [!Ref Endpoints, sqs-lambda]
      - !Equals [!Ref Endpoints, sqs-secretsmanager]
      - !Equals [!Ref Endpoints, sqs-lambda-secretsmanager]
  WithLambdaEndpoint: !And
    - !Condition InVpc
    - !Or
      - !Equals [!Ref Endpoints, lambda]
      - !Equals [!Ref Endpoints, sqs-lambda]
      - !Equals [!Ref Endpoints, lambda-secretsmanager]
      - !Equals [!Ref Endpoints, sqs-lambda-secretsmanager]
  WithSecretsEndpoint: !And
    - !Condition InVpc
    - !Or
      - !Equals [!Ref Endpoints, secretsmanager]
      - !Equals [!Ref Endpoints, sqs-secretsmanager]
      - !Equals [!Ref Endpoints, lambda-secretsmanager]
      - !Equals [!Ref Endpoints, sqs-lambda-secretsmanager]
  TellPeople: !Not [!Equals [!Ref NotifyForm, ""]]
  WithNotifySecret: !And [!Condition NotLocal, !Condition TellPeople]
  TellChat: !Or [!Equals [!Ref NotifyForm, slack], !Equals [!Ref NotifyForm, teams]]
  TellProgram: !Not [!Equals [!Ref EventsUrl, ""]]
  TokensNeedAScope: !And [!Condition GatewayChecksTokens, !Not [!Equals [!Join ["", !Ref JwtScopes], ""]]]
  WithSecretsKey: !Not [!Equals [!Ref SecretsKeyArn, ""]]
  WithCaLayer: !Not [!Equals [!Ref DatabaseCaLayer, ""]]
  WithTracing: !Equals [!Ref Tracing, Active]
  WithBoundary: !Not [!Equals [!Ref PermissionsBoundary, ""]]
  HasPublicUrl: !Not [!Equals [!Ref PublicUrl, ""]]
  WithDomain: !Not [!Equals [!Ref DomainName, ""]]
  WatchDatabase: !Not [!Equals [!Ref DatabaseInstance, ""]]
  HasAlarmEmail: !Not [!Equals [!Ref AlarmEmail, ""]]

# AdmitFunction repeats these values.
Globals:
  Function:
    Runtime: provided.al2023
    Handler: bootstrap
    Architectures: [!Ref Architecture]
    MemorySize: 256
    CodeUri: .
    Tracing: !Ref Tracing
    Layers: !If [WithCaLayer, [!Ref DatabaseCaLayer], !Ref AWS::NoValue]
    Environment:
      Variables:
        # No code reads it. A new value restarts the function, which then reads its secrets at once.
        SECRETS_READ_AT: !Ref SecretsReadAt
    LoggingConfig: &logging
      LogFormat: JSON
      ApplicationLogLevel: INFO
      SystemLogLevel: WARN
      # All functions share a log group, so that one search follows a request. Locally each has its own group.
      LogGroup: !If [IsLocal, !Ref AWS::NoValue, !Ref FunctionLogs]
    VpcConfig: !If
      - InVpc
      - SubnetIds: !Ref SubnetIds
        SecurityGroupIds: [!Ref FunctionsGroup]
      - !Ref AWS::NoValue

Resources:
  # --- the four functions, their schedules and the queue -------------------------------------------------------------

  # Not an AWS::Serverless::Function, whose CapacityProviderConfig cannot depend on a parameter. sam build builds both types.
  AdmitFunction:
    Type: AWS::Lambda::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: admit
      cfn-lint:
        config:
          ignore_checks: [W3002] # sam deploy uploads the code.
    Properties:
      Description: Answers the API, serves the page, and stores each request.
      # Lambda accepts a capacity provider only for a new function. With another name, CloudFormation replaces the function.
      FunctionName: !If [OnInstances, !Sub "${AWS::StackName}-admit-managed", !Sub "${AWS::StackName}-admit"]
      Role: !GetAtt AdmitRole.Arn
      Timeout: 10
      Code: .
      Runtime: provided.al2023
      Handler: bootstrap
      Architectures: [!Ref Architecture]
      TracingConfig:
        Mode: !Ref Tracing
      Layers: !If [WithCaLayer, [!Ref DatabaseCaLayer], !Ref AWS::NoValue]
      LoggingConfig: *logging
      Tags:
        - { Key: "lambda:createdBy", Value: SAM }
      # Managed Instances need 2 GB or more, use the network of their provider, and have no reserved concurrency.
      MemorySize: !If [OnInstances, 2048, 256]
      VpcConfig: !If
        - OnInstances
        - !Ref AWS::NoValue
        - !If [InVpc, { SubnetIds: !Ref SubnetIds, SecurityGroupIds: [!Ref FunctionsGroup] }, !Ref AWS::NoValue]
      # Each sandbox holds one database connection, so this also limits the connections of admit.
      ReservedConcurrentExecutions: !If [ReserveAdmit, !Ref AdmitConcurrency, !Ref AWS::NoValue]
      CapacityProviderConfig: !If
        - OnInstances
        - LambdaManagedInstancesCapacityProviderConfig:
            CapacityProviderArn: !Ref AdmitCapacityProviderArn
            PerExecutionEnvironmentMaxConcurrency: 64
        - !Ref AWS::NoValue
      # Only requests in one process merge, and each process has its own connections. So their number is small and fixed.
      FunctionScalingConfig: !If [OnInstances, { MinExecutionEnvironments: 3, MaxExecutionEnvironments: 3 }, !Ref AWS::NoValue]
      # Only published versions run on instances. A call without a version goes to $LATEST.PUBLISHED.
      PublishToLatestPublished: !If [OnInstances, true, !Ref AWS::NoValue]
      Environment:
        Variables:
          <<:
            - &database-variables
              STAGE: !Ref Stage
              METRICS_NAMESPACE: !Sub Muster/${AWS::StackName}
              DATABASE_URL: !Ref DatabaseUrl
              DATABASE_CA: !If [IsLocal, "", !Ref DatabaseCa]
              # Each sandbox holds one connection. doctor adds up the sum, as CloudFormation cannot.
              SANDBOXES: !If [Reserve, !Sub "${AdmitConcurrency}+2+${SettleConcurrency}+2+2+3+${ReadsConcurrency}", ""]
            - &member-variables
              JWT_ISSUER: !If [WithIssuer, !Ref JwtIssuer, ""]
              MEMBER_CLAIMS: !Ref MemberClaims
              OPERATOR_CLAIM: !Ref OperatorClaim
              OPERATOR_VALUE: !Ref OperatorValue
            - &caller-variables
              CALLERS_SIGN_IN_WITH: !Ref CallersSignInWith
              CALLERS_SECRET: !If [FunctionsCheckTokens, !Ref CallersSecret, ""]
              JWT_AUDIENCE: !If [WithIssuer, !Join [",", !Ref JwtAudience], ""]
              DEV_PRINCIPAL: !Ref DevPrincipal
              PERSON_CLAIM: !Ref PersonClaim
              NAMES_CLAIM: !Ref NamesClaim
              GROUPS_CLAIM: !Ref GroupsClaim
              ASSUME_EMAIL_VERIFIED: !Ref AssumeEmailVerified
          SECRETS_READ_AT: !Ref SecretsReadAt
          STACK_NAME: !Ref AWS::StackName
          API_ID: !Ref HttpApi
          DATABASE_SECRET: !If
            - Generates
            - !Sub "${AdmitSecret}#${Migration.Address}"
            - !If [IsLocal, "", !Sub "${SecretName}/admit#database_url"]
          # settle notes the head of the branch for a new change, so that this never waits for a round.
          MR_STATUS_QUEUE_URL: !Ref MrStatusQueue
          # admit starts a round if the partition's slot is free.
          CLAIM_ROUND_FUNCTION: !Sub ${AWS::StackName}-claim-round
          STRICT_TARGETS: !Ref StrictTargets
          COMMAND_URL: !Ref CommandUrl
          # admit never calls the forge. It only names it in GET /repositories.
          FORGE_URL: !Ref ForgeUrl
          GITLAB_URL: !Ref GitlabUrl
          PAGE_ISSUER: !If [PageSignsIn, !Ref JwtIssuer, ""]
          PAGE_CLIENT_ID: !If [PageSignsIn, !Ref PageClientId, ""]
          PAGE_SCOPE: !Ref PageScope
          PAGE_TOKEN_ORIGIN: !Ref PageTokenOrigin
          PAGE_TOKEN: !Ref PageToken
          PAGE_AUDIENCE: !Ref PageAudience
          LOGIN_CLIENT_ID: !Ref LoginClientId
          LOGIN_CLIENT_SECRET: !Ref LoginClientSecret
          LOGIN_PORT: !Ref LoginPort
          HOT_ROW_MODE: !Ref HotRowMode
          HOT_ROW_GROUP_MAX: !Ref HotRowGroupMax
          HOT_ROW_WAITING_MAX: !Ref HotRowWaitingMax

  ClaimRoundFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: claim-round
    Properties:
      FunctionName: !Sub ${AWS::StackName}-claim-round
      Description: Claims the waiting requests as a batch, and opens its merge request. To start a round by hand, test it with {}.
      Role: !GetAtt ClaimRoundRole.Arn
      Timeout: 60
      # A round handles several partitions at once, and holds a batch's content for each.
      MemorySize: 512
      # Two, so that a manual round during a scheduled one is answered with the batch in the slot. The database guards the slot.
      ReservedConcurrentExecutions: !If [Reserve, 2, !Ref AWS::NoValue]
      # The end of a batch starts the next round if requests wait. Without webhooks this is a chain of invocations, which Lambda would stop after 16.
      RecursiveLoop: Allow
      # The next scheduled call tries again, or the person who waits for the answer.
      EventInvokeConfig: &no-retries
        MaximumRetryAttempts: 0
        MaximumEventAgeInSeconds: 60
      Environment:
        Variables:
          <<:
            - *database-variables
            - &relay-variables
              FORGE: !Ref Forge
              FORGE_URL: !Ref ForgeUrl
              FORGE_APP_ID: !Ref ForgeAppId
              FORGE_TOKEN: !Ref ForgeToken
              FORGE_TOKEN_SECRET: !If
                - Generates
                - !Sub "${ForgeSecret}#forge_token"
                - !If [IsLocal, "", !Sub "${SecretName}#${Forge}_token#${SecretVersionId}"]
              GITLAB_URL: !Ref GitlabUrl
              GITLAB_TOKEN: !Ref GitlabToken
              EVENTS_QUEUE_URL: !Ref EventsQueue
              NOTICES_QUEUE_URL: !If [TellPeople, !Ref NoticesQueue, ""]
              PROGRAM_QUEUE_URL: !If [TellProgram, !Ref ProgramQueue, ""]
              # A name, because claim-round cannot refer to itself.
              CLAIM_ROUND_FUNCTION: !Sub ${AWS::StackName}-claim-round
              # For reminders to check a merge request whose webhook does not arrive.
              MR_STATUS_QUEUE_URL: !Ref MrStatusQueue
          API_ID: !Ref HttpApi
          DATABASE_SECRET: !If
            - Generates
            - !Sub "${ClaimRoundSecret}#${Migration.Address}"
            - !If [IsLocal, "", !Sub "${SecretName}/claim-round#database_url"]
      Events:
        Rounds:
          Type: ScheduleV2
          Properties:
            <<: &schedule
              PermissionsBoundary: !If [WithBoundary, !Ref PermissionsBoundary, !Ref AWS::NoValue]
              RetryPolicy:
                MaximumRetryAttempts: 0
            Name: !Sub ${AWS::StackName}-claim-round
            ScheduleExpression: !Ref RoundSchedule
            Input: '{"source":"aws.scheduler","detail-type":"Scheduled Event"}'

  SettleFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: settle
    Properties:
      FunctionName: !Sub ${AWS::StackName}-settle
      Description: Finds out how a batch has ended, and reads new commits, when a hint arrives on the queue mr-status.
      Role: !GetAtt SettleRole.Arn
      Timeout: 60
      MemorySize: 512 # It reads most new commits. Lambda gives processor time in proportion to memory.
      RecursiveLoop: Allow # As for claim-round.
      # The queue's MaximumConcurrency. With fewer, refused messages would become dead letters.
      ReservedConcurrentExecutions: !If [Reserve, !Ref SettleConcurrency, !Ref AWS::NoValue]
      Environment:
        Variables:
          <<: [*database-variables, *relay-variables]
          DATABASE_SECRET: !If
            - Generates
            - !Sub "${SettleSecret}#${Migration.Address}"
            - !If [IsLocal, "", !Sub "${SecretName}/settle#database_url"]
      Events:
        MrStatus:
          Type: SQS
          Properties:
            Queue: !GetAtt MrStatusQueue.Arn
            BatchSize: 10
            FunctionResponseTypes: [ReportBatchItemFailures]
            ScalingConfig:
              MaximumConcurrency: !Ref SettleConcurrency

  SweepFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: sweep
    Properties:
      FunctionName: !Sub ${AWS::StackName}-sweep
      Description: Finishes the work that a crash or a lost message has left, and ends expired accesses.
      Role: !GetAtt SweepRole.Arn
      Timeout: 60
      MemorySize: 512 # As for claim-round.
      # One sweep at a time is enough, and two do no harm. The second can start while the first reaches its time limit.
      ReservedConcurrentExecutions: !If [Reserve, 2, !Ref AWS::NoValue]
      EventInvokeConfig: *no-retries
      Environment:
        Variables:
          <<: [*database-variables, *relay-variables]
          DATABASE_SECRET: !If
            - Generates
            - !Sub "${SweepSecret}#${Migration.Address}"
            - !If [IsLocal, "", !Sub "${SecretName}/sweep#database_url"]
      Events:
        Sweeps:
          Type: ScheduleV2
          Properties:
            <<: *schedule
            Name: !Sub ${AWS::StackName}-sweep
            ScheduleExpression: !Ref SweepSchedule
            Input: '{"source":"aws.scheduler","detail-type":"Scheduled Event"}'

  # Hints from the webhook. A lost hint only costs time, because the sweep asks the forge.
  MrStatusQueue:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-mr-status
      SqsManagedSseEnabled: true
      # Six times the time-out of its consumer, so that no message is delivered twice in parallel.
      VisibilityTimeout: 360
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt MrStatusDeadLetters.Arn
        maxReceiveCount: 5

  MrStatusDeadLetters:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-mr-status-dead
      SqsManagedSseEnabled: true
      MessageRetentionPeriod: 1209600

  # --- helper functions ----------------------------------------------------------------------------------------------

  WebhookFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: webhook
    Properties:
      FunctionName: !Sub ${AWS::StackName}-webhook
      Description: Checks the signature of an event of the forge, and sends a hint to the queue mr-status.
      Role: !GetAtt WebhookRole.Arn
      Timeout: 10
      # Everybody can call it, so a limit contains a flood. The forge does not repeat a refused delivery, but the next sweep
      # asks the forge.
      ReservedConcurrentExecutions: !If [Reserve, 5, !Ref AWS::NoValue]
      Environment:
        Variables:
          METRICS_NAMESPACE: !Sub Muster/${AWS::StackName}
          FORGE: !Ref Forge
          WEBHOOK_TOKEN: !Ref WebhookToken
          WEBHOOK_TOKEN_SECRET: !If [NotLocal, !Sub "${WebhookSecret}#webhook_token", ""]
          MR_STATUS_QUEUE_URL: !Ref MrStatusQueue

  # It trusts the caller that the gateway names, so no policy of this stack lets a person invoke it.
  OrdersFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: orders
    Properties:
      <<: &orders
        Role: !GetAtt OrdersRole.Arn
        # The gateway waits for 30 s. A long action continues in the next call.
        Timeout: 29
        MemorySize: 512 # As for claim-round.
        Environment:
          Variables:
            <<: [*database-variables, *relay-variables, *member-variables, *caller-variables]
            DATABASE_SECRET: &database-secret-of-ops !If
              - Generates
              - !Sub "${OpsSecret}#${Migration.Address}"
              - !If [IsLocal, "", !Sub "${SecretName}/ops#database_url"]
      FunctionName: !Sub ${AWS::StackName}-orders
      Description: Answers POST /ops, with the actions of operators who have signed in.
      ReservedConcurrentExecutions: !If [Reserve, 3, !Ref AWS::NoValue]

  # It has the code of orders, but its own sandboxes, so jobs that read values cannot delay an operator.
  ReadsFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: orders
    Properties:
      <<: *orders
      FunctionName: !Sub ${AWS::StackName}-reads
      Description: Answers POST /ops/read, with the actions that only read.
      ReservedConcurrentExecutions: !If [Reserve, !Ref ReadsConcurrency, !Ref AWS::NoValue]

  OpsFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: ops
    Properties:
      FunctionName: !Sub ${AWS::StackName}-ops
      Description: Runs an action for an operator who invokes it directly, and the scheduled audit.
      Role: !GetAtt OpsRole.Arn
      Timeout: 60
      # For two operators, or for one and the scheduled audit.
      ReservedConcurrentExecutions: !If [Reserve, 2, !Ref AWS::NoValue]
      EventInvokeConfig: *no-retries
      Environment:
        Variables:
          <<: [*database-variables, *relay-variables, *member-variables]
          API_ID: !Ref HttpApi
          DATABASE_SECRET: *database-secret-of-ops
      Events:
        Audits:
          Type: ScheduleV2
          Properties:
            <<: *schedule
            Name: !Sub ${AWS::StackName}-audit
            ScheduleExpression: !Ref AuditSchedule
            Input: '{"action":"audit","actor":"schedule","reason":"the scheduled audit","newest":true}'

  NotifyFunction:
    Type: AWS::Serverless::Function
    Condition: TellPeople
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: notify
      checkov:
        skip:
          - id: CKV_AWS_115
            comment: Its queue starts at most two.
    Properties:
      FunctionName: !Sub ${AWS::StackName}-notify
      Description: Posts events to a chat or a webhook.
      Role: !GetAtt NotifyRole.Arn
      # Enough to wait for the next turn at Teams.
      Timeout: 45
      Environment:
        Variables:
          METRICS_NAMESPACE: !Sub Muster/${AWS::StackName}
          NOTIFY_URL: !Ref NotifyUrl
          NOTIFY_URL_SECRET: !If [WithNotifySecret, !Sub "${NotifySecret}#notify_url", ""]
          NOTIFY_FORM: !Ref NotifyForm
          NOTIFY_EVENTS: !Ref NotifyEvents
          SOURCE_QUEUE_URL: !Ref NoticesQueue
          PUBLIC_URL: !If
            - HasPublicUrl
            - !Ref PublicUrl
            - !If [WithDomain, !Sub "https://${DomainName}", !GetAtt HttpApi.ApiEndpoint]
      Events:
        Notices:
          Type: SQS
          Properties:
            Queue: !GetAtt NoticesQueue.Arn
            # A summary contains the events of one invocation.
            BatchSize: !If [TellChat, 1000, 10]
            MaximumBatchingWindowInSeconds: !If [TellChat, 10, 0]
            FunctionResponseTypes: [ReportBatchItemFailures]
            ScalingConfig:
              MaximumConcurrency: 2

  # It has the code of notify, but its own queue and sandboxes, so a chat and a program cannot delay each other.
  ProgramFunction:
    Type: AWS::Serverless::Function
    Condition: TellProgram
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: notify
      checkov:
        skip:
          - id: CKV_AWS_115
            comment: Its queue starts at most two.
    Properties:
      FunctionName: !Sub ${AWS::StackName}-program
      Description: Posts signed events to EventsUrl.
      Role: !GetAtt ProgramRole.Arn
      Timeout: 45
      Environment:
        Variables:
          METRICS_NAMESPACE: !Sub Muster/${AWS::StackName}
          EVENTS_URL: !Ref EventsUrl
          EVENTS_SIGNING_KEY_SECRET: !Ref EventsSigningKey
          SOURCE_QUEUE_URL: !Ref ProgramQueue
      Events:
        Events:
          Type: SQS
          Properties:
            Queue: !GetAtt ProgramQueue.Arn
            BatchSize: 10
            FunctionResponseTypes: [ReportBatchItemFailures]
            ScalingConfig:
              MaximumConcurrency: 2

  MigrateFunction:
    Type: AWS::Serverless::Function
    Metadata:
      BuildMethod: rust-cargolambda
      BuildProperties:
        Binary: migrate
      checkov:
        skip:
          - id: CKV_AWS_115
            comment: Only a deployment or an operator calls it. The database allows one migration at a time.
    Properties:
      FunctionName: !Sub ${AWS::StackName}-migrate
      Description: Creates and updates the tables and the users of the database.
      Role: !GetAtt MigrateRole.Arn
      # Indexing a large table can take minutes.
      Timeout: 900
      EventInvokeConfig: *no-retries
      Environment:
        Variables:
          STAGE: !Ref Stage
          METRICS_NAMESPACE: !Sub Muster/${AWS::StackName}
          DATABASE_URL: !Ref DatabaseUrl
          SECRET_NAME: !If [Generates, !Sub "${AWS::StackName}/stack", !If [IsLocal, "", !Ref SecretName]]
          DATABASE_ADMIN_SECRET: !If
            - Generates
            - !Sub "${DatabaseAdminSecret}#mysql://${DatabaseHost}:${DatabasePort}/${DatabaseName}"
            - ""
          DATABASE_CA: !If [IsLocal, "", !Ref DatabaseCa]

  # CloudFormation calls migrate when one of these properties changes. The functions take the database's address from the answer,
  # so their new code starts after the migration. The answer goes to S3, which a stack without DatabaseHost need not reach.
  Migration:
    Type: Custom::Migration
    Condition: Generates
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Properties:
      ServiceToken: !GetAtt MigrateFunction.Arn
      ServiceTimeout: 960
      # The newest migration, and the start of the SHA-256 of docs/sql/grants.sql. A test compares both with the files.
      Schema: 80
      Grants: "5bdcb705e69e"
      Address: !Sub mysql://${DatabaseHost}:${DatabasePort}/${DatabaseName}
      SecretsReadAt: !Ref SecretsReadAt
      # DependsOn cannot have a condition.
      After:
        - !If [OpensDatabase, !Ref DatabaseIngress, ""]
        - !If [WithSecretsEndpoint, !Ref SecretsEndpoint, ""]

  # --- daily calls ---------------------------------------------------------------------------------------------------

  # Lambda deactivates a function in a VPC after 14 idle days, and its next calls fail. No other schedule calls these functions.
  WakeAdmit:
    Type: AWS::Scheduler::Schedule
    Properties:
      <<: &daily
        ScheduleExpression: rate(1 day)
        FlexibleTimeWindow: { Mode: "OFF" }
      Name: !Sub ${AWS::StackName}-wake-admit
      Target:
        <<: &wake
          RoleArn: !GetAtt WakeRole.Arn
          Input: '{"source":"aws.scheduler","detail-type":"Scheduled Event"}'
        Arn: !GetAtt AdmitFunction.Arn
  WakeOrders:
    Type: AWS::Scheduler::Schedule
    Properties:
      <<: *daily
      Name: !Sub ${AWS::StackName}-wake-orders
      Target: { <<: *wake, Arn: !GetAtt OrdersFunction.Arn }
  WakeReads:
    Type: AWS::Scheduler::Schedule
    Properties:
      <<: *daily
      Name: !Sub ${AWS::StackName}-wake-reads
      Target: { <<: *wake, Arn: !GetAtt ReadsFunction.Arn }
  WakeRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal:
              Service: scheduler.amazonaws.com
            Action: sts:AssumeRole
      PermissionsBoundary: !If [WithBoundary, !Ref PermissionsBoundary, !Ref AWS::NoValue]
      Policies:
        - PolicyName: wake
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: lambda:InvokeFunction
                Resource: [!GetAtt AdmitFunction.Arn, !GetAtt OrdersFunction.Arn, !GetAtt ReadsFunction.Arn]

  # --- queues of events ----------------------------------------------------------------------------------------------

  # Domain events for programs that subscribe, such as request.merged and batch.failed.
  EventsQueue:
    Type: AWS::SQS::Queue
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      QueueName: !Sub ${AWS::StackName}-events
      SqsManagedSseEnabled: true
      VisibilityTimeout: !Ref EventsVisibilitySeconds
      MessageRetentionPeriod: 1209600
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt EventsDeadLetters.Arn
        maxReceiveCount: 5
  EventsDeadLetters:
    Type: AWS::SQS::Queue
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      QueueName: !Sub ${AWS::StackName}-events-dead
      SqsManagedSseEnabled: true
      MessageRetentionPeriod: 1209600
  # The same events for the function notify, so that it takes none from other readers. Empty without notify.
  NoticesQueue:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-notices
      SqsManagedSseEnabled: true
      # More than six times the time-out of notify and its batching window. This is also the time between two attempts of an event.
      VisibilityTimeout: 300
      MessageRetentionPeriod: 604800
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt EventsDeadLetters.Arn
        maxReceiveCount: 1000 # A day for an event that is not sent, and four days for one that is refused.
  # The same events for the function program. Empty without it.
  ProgramQueue:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-program
      SqsManagedSseEnabled: true
      # More than six times the time-out of program. This is also the time between two attempts of an event.
      VisibilityTimeout: 300
      MessageRetentionPeriod: 604800
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt EventsDeadLetters.Arn
        maxReceiveCount: 1000 # A day for an event that is not sent, and four days for one that is refused.
  # Local functions call SQS over plain HTTP.
  QueuesOverTls:
    Type: AWS::SQS::QueuePolicy
    Condition: NotLocal
    Properties:
      Queues: [!Ref MrStatusQueue, !Ref MrStatusDeadLetters, !Ref EventsQueue, !Ref EventsDeadLetters, !Ref NoticesQueue, !Ref ProgramQueue]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Deny
            Principal: "*"
            Action: sqs:*
            Resource: "*"
            Condition:
              Bool:
                aws:SecureTransport: "false"

  # --- the HTTP API --------------------------------------------------------------------------------------------------

  # The template defines each route, because SAM's API events make different routes on AWS and locally.
  HttpApi:
    Type: AWS::ApiGatewayV2::Api
    Properties:
      Name: !Ref AWS::StackName
      ProtocolType: HTTP
  HttpStage:
    Type: AWS::ApiGatewayV2::Stage
    Properties:
      ApiId: !Ref HttpApi
      StageName: $default
      AutoDeploy: true
      # Each route has its own limit, so a flood on one (the webhook's) does not stop others.
      DefaultRouteSettings:
        ThrottlingRateLimit: !Ref ApiRateLimit
        ThrottlingBurstLimit: !Ref ApiBurstLimit
        # Metrics per route cost more than all others together, and nothing reads them. The access log names the route.
        DetailedMetricsEnabled: false
      # No bodies, tokens or addresses. requestId is the value of the answer's header apigw-requestid.
      AccessLogSettings:
        DestinationArn: !GetAtt ApiLogs.Arn
        Format: '{"requestId":"$context.requestId","at":"$context.requestTime","route":"$context.routeKey","status":"$context.status","latencyMs":"$context.responseLatency","authorizer":"$context.authorizer.error","error":"$context.integrationErrorMessage"}'
  ApiLogs:
    Type: AWS::Logs::LogGroup
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      LogGroupName: !Sub /aws/vendedlogs/${AWS::StackName}-api
      RetentionInDays: !Ref LogRetentionDays
  Domain:
    Type: AWS::ApiGatewayV2::DomainName
    Condition: WithDomain
    Properties:
      DomainName: !Ref DomainName
      DomainNameConfigurations:
        - CertificateArn: !Ref CertificateArn
          EndpointType: REGIONAL
          SecurityPolicy: TLS_1_2
  DomainMapping:
    Type: AWS::ApiGatewayV2::ApiMapping
    Condition: WithDomain
    Properties:
      ApiId: !Ref HttpApi
      DomainName: !Ref Domain
      Stage: !Ref HttpStage
  Authorizer:
    Type: AWS::ApiGatewayV2::Authorizer
    Condition: GatewayChecksTokens
    Properties:
      ApiId: !Ref HttpApi
      Name: callers
      AuthorizerType: JWT
      IdentitySource: [$request.header.Authorization]
      JwtConfiguration:
        Issuer: !Ref JwtIssuer
        Audience: !Ref JwtAudience
  AdmitIntegration:
    Type: AWS::ApiGatewayV2::Integration
    Properties:
      <<: &integration
        ApiId: !Ref HttpApi
        IntegrationType: AWS_PROXY
        PayloadFormatVersion: "2.0"
      IntegrationUri: !GetAtt AdmitFunction.Arn
  AdmitPermission:
    Type: AWS::Lambda::Permission
    Properties:
      <<: &gateway-may-invoke
        Action: lambda:InvokeFunction
        Principal: apigateway.amazonaws.com
      FunctionName: !Ref AdmitFunction
      SourceArn: !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/*
  PostRequestsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties:
      <<:
        - &to-admit
          ApiId: !Ref HttpApi
          Target: !Sub integrations/${AdmitIntegration}
        - &signed-in
          AuthorizationType: !If [GatewayChecksTokens, JWT, !If [CallersSign, AWS_IAM, NONE]]
          AuthorizerId: !If [GatewayChecksTokens, !Ref Authorizer, !Ref AWS::NoValue]
          AuthorizationScopes: !If [TokensNeedAScope, !Ref JwtScopes, !Ref AWS::NoValue]
      RouteKey: POST /requests
  PostBatchRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "POST /requests/batch", <<: [*to-admit, *signed-in] }
  ListRequestsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /requests", <<: [*to-admit, *signed-in] }
  GetRequestRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /requests/{operation_id}", <<: [*to-admit, *signed-in] }
  DeleteRequestRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "DELETE /requests/{operation_id}", <<: [*to-admit, *signed-in] }
  ListAccessesRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /accesses", <<: [*to-admit, *signed-in] }
  ListBatchesRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /batches", <<: [*to-admit, *signed-in] }
  GetBatchRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /batches/{id}", <<: [*to-admit, *signed-in] }
  GetStatusRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /status", <<: [*to-admit, *signed-in] }
  ListProposalsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /proposals", <<: [*to-admit, *signed-in] }
  GetProposalRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /proposals/{proposal_id}", <<: [*to-admit, *signed-in] }
  DeleteProposalRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "DELETE /proposals/{proposal_id}", <<: [*to-admit, *signed-in] }
  PostDecisionRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "POST /proposals/{proposal_id}/decisions", <<: [*to-admit, *signed-in] }
  GetPromotionRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /promotions/{promotion_id}", <<: [*to-admit, *signed-in] }
  PostPromotionDecisionRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "POST /promotions/{promotion_id}/decisions", <<: [*to-admit, *signed-in] }
  ListReviewsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /reviews", <<: [*to-admit, *signed-in] }
  ListReviewDecisionsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /reviews/decisions", <<: [*to-admit, *signed-in] }
  PostReviewDecisionsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "POST /reviews/decisions", <<: [*to-admit, *signed-in] }
  ListOffersRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /offers", <<: [*to-admit, *signed-in] }
  ListRepositoriesRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /repositories", <<: [*to-admit, *signed-in] }
  GetMeRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /me", <<: [*to-admit, *signed-in] }
  ListHoldsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /holds", <<: [*to-admit, *signed-in] }
  DeleteHoldRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "DELETE /holds/{operation_id}", <<: [*to-admit, *signed-in] }
  ListValuesRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /values", <<: [*to-admit, *signed-in] }
  GetValueHistoryRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /values/history", <<: [*to-admit, *signed-in] }
  ListHandCommitsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /values/commits", <<: [*to-admit, *signed-in] }
  EndTemporaryRoleRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "DELETE /temporary-roles/{operation_id}", <<: [*to-admit, *signed-in] }
  PlanRollbackRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /values/rollback", <<: [*to-admit, *signed-in] }
  GetHistoryRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties: { RouteKey: "GET /history", <<: [*to-admit, *signed-in] }
  GetPageRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The page holds no data. It asks its reader to sign in and reads the other routes.
    Properties:
      <<: *to-admit
      RouteKey: GET /
      AuthorizationType: NONE
  SignInRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The answer has only the public settings with which muster login gets a token.
    Properties:
      <<: *to-admit
      RouteKey: GET /sign-in
      AuthorizationType: NONE
  GetHealthRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: A monitor calls it without a token. The answer has no data of requests.
    Properties:
      <<: *to-admit
      RouteKey: GET /health
      AuthorizationType: NONE
  GetStackRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The command reads the name of the stack and the kind of sign-in before it signs in.
    Properties:
      <<: *to-admit
      RouteKey: GET /stack
      AuthorizationType: NONE
  GetOpenApiRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The description of the API is the same for every stack.
    Properties:
      <<: *to-admit
      RouteKey: GET /openapi.json
      AuthorizationType: NONE
  GetProblemRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The explanation of an error is the same for every stack.
    Properties:
      <<: *to-admit
      RouteKey: GET /problems/{name}
      AuthorizationType: NONE
  GetDownloadRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: A job needs the command before it can sign in.
    Properties:
      <<: *to-admit
      RouteKey: GET /download/{name}
      AuthorizationType: NONE
  OrdersIntegration:
    Type: AWS::ApiGatewayV2::Integration
    Properties:
      <<: *integration
      IntegrationUri: !GetAtt OrdersFunction.Arn
  OrdersPermission:
    Type: AWS::Lambda::Permission
    Properties:
      <<: *gateway-may-invoke
      FunctionName: !Ref OrdersFunction
      SourceArn: !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/*/POST/ops
  PostOpsRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties:
      <<: *signed-in
      ApiId: !Ref HttpApi
      RouteKey: POST /ops
      Target: !Sub integrations/${OrdersIntegration}
  ReadsIntegration:
    Type: AWS::ApiGatewayV2::Integration
    Properties:
      <<: *integration
      IntegrationUri: !GetAtt ReadsFunction.Arn
  ReadsPermission:
    Type: AWS::Lambda::Permission
    Properties:
      <<: *gateway-may-invoke
      FunctionName: !Ref ReadsFunction
      SourceArn: !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/*/POST/ops/read
  PostOpsReadRoute:
    Type: AWS::ApiGatewayV2::Route
    Properties:
      <<: *signed-in
      ApiId: !Ref HttpApi
      RouteKey: POST /ops/read
      Target: !Sub integrations/${ReadsIntegration}
  WebhookIntegration:
    Type: AWS::ApiGatewayV2::Integration
    Properties:
      <<: *integration
      IntegrationUri: !GetAtt WebhookFunction.Arn
  WebhookPermission:
    Type: AWS::Lambda::Permission
    Properties:
      <<: *gateway-may-invoke
      FunctionName: !Ref WebhookFunction
      SourceArn: !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/*/POST/webhooks/${Forge}
  # The forge cannot sign in, so the function checks the token or signature of each delivery.
  WebhookRoute:
    Type: AWS::ApiGatewayV2::Route
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_309
            comment: The forge cannot sign in to AWS. The function compares the delivery's own secret in constant time.
    Properties:
      ApiId: !Ref HttpApi
      RouteKey: !Sub POST /webhooks/${Forge}
      Target: !Sub integrations/${WebhookIntegration}
      AuthorizationType: NONE

  # --- roles of the functions ----------------------------------------------------------------------------------------

  AdmitRole:
    Type: AWS::IAM::Role
    Properties:
      <<: &role
        AssumeRolePolicyDocument:
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Principal:
                Service: lambda.amazonaws.com
              Action: sts:AssumeRole
        PermissionsBoundary: !If [WithBoundary, !Ref PermissionsBoundary, !Ref AWS::NoValue]
        ManagedPolicyArns:
          - !If [InVpc, !Ref VpcInterfaces, !Ref AWS::NoValue]
          - !If [WithTracing, !Ref Traces, !Ref AWS::NoValue]
          - !If [WithSecretsKey, !Ref SecretsKeyUse, !Ref AWS::NoValue]
      Policies:
        - PolicyName: admit
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              # The group's ARN ends with a star, which means all streams of this group.
              - &write-logs
                Effect: Allow
                Action: [logs:CreateLogStream, logs:PutLogEvents]
                Resource: !GetAtt FunctionLogs.Arn
              # Secrets Manager adds a hyphen and six characters to a name.
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - !GetAtt AdmitSecret.Id
                  - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/admit-??????
              - &send-hints
                Effect: Allow
                Action: sqs:SendMessage
                Resource: !GetAtt MrStatusQueue.Arn
              - &start-rounds
                Effect: Allow
                Action: lambda:InvokeFunction
                Resource: !Sub arn:${AWS::Partition}:lambda:${AWS::Region}:${AWS::AccountId}:function:${AWS::StackName}-claim-round
              - &read-callers !If
                - FunctionsCheckTokens
                - Effect: Allow
                  Action: secretsmanager:GetSecretValue
                  Resource: !GetAtt CallersSecret.Id
                - !Ref AWS::NoValue
  ClaimRoundRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: claim-round
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - - !GetAtt ClaimRoundSecret.Id
                    - !GetAtt ForgeSecret.Id
                  - - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/claim-round-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}-??????
              - &send-to-all-queues
                Effect: Allow
                Action: sqs:SendMessage
                Resource: [!GetAtt EventsQueue.Arn, !GetAtt NoticesQueue.Arn, !GetAtt ProgramQueue.Arn, !GetAtt MrStatusQueue.Arn]
              - *start-rounds
  SettleRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: settle
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - - !GetAtt SettleSecret.Id
                    - !GetAtt ForgeSecret.Id
                  - - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/settle-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}-??????
              - Effect: Allow
                Action: [sqs:ReceiveMessage, sqs:DeleteMessage, sqs:GetQueueAttributes]
                Resource: !GetAtt MrStatusQueue.Arn
              - *send-to-all-queues
              - *start-rounds
  SweepRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: sweep
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - - !GetAtt SweepSecret.Id
                    - !GetAtt ForgeSecret.Id
                  - - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/sweep-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}-??????
              - *send-to-all-queues
              - *start-rounds
  WebhookRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: webhook
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - *send-hints
              - !If
                - NotLocal
                - Effect: Allow
                  Action: secretsmanager:GetSecretValue
                  Resource: !GetAtt WebhookSecret.Id
                - !Ref AWS::NoValue
  OrdersRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: orders
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - &read-secrets-of-ops
                Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - - !GetAtt OpsSecret.Id
                    - !GetAtt ForgeSecret.Id
                  - - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/ops-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}-??????
              - *send-to-all-queues
              # For the action doctor.
              - &check-queues
                Effect: Allow
                Action: sqs:GetQueueAttributes
                Resource:
                  - !GetAtt EventsQueue.Arn
                  - !GetAtt NoticesQueue.Arn
                  - !GetAtt ProgramQueue.Arn
                  - !GetAtt EventsDeadLetters.Arn
                  - !GetAtt MrStatusQueue.Arn
                  - !GetAtt MrStatusDeadLetters.Arn
              - *start-rounds
              - *read-callers
  OpsRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: ops
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - *read-secrets-of-ops
              - Effect: Allow
                Action: sqs:SendMessage
                Resource: [!GetAtt EventsQueue.Arn, !GetAtt NoticesQueue.Arn, !GetAtt ProgramQueue.Arn]
              - *check-queues
              - *start-rounds
  NotifyRole:
    Type: AWS::IAM::Role
    Condition: TellPeople
    Properties:
      <<: *role
      Policies:
        - PolicyName: notify
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - Effect: Allow
                Action: [sqs:ReceiveMessage, sqs:DeleteMessage, sqs:GetQueueAttributes, sqs:ChangeMessageVisibility]
                Resource: !GetAtt NoticesQueue.Arn
              - !If
                - WithNotifySecret
                - Effect: Allow
                  Action: secretsmanager:GetSecretValue
                  Resource: !GetAtt NotifySecret.Id
                - !Ref AWS::NoValue
  ProgramRole:
    Type: AWS::IAM::Role
    Condition: TellProgram
    Properties:
      <<: *role
      Policies:
        - PolicyName: program
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              - Effect: Allow
                Action: [sqs:ReceiveMessage, sqs:DeleteMessage, sqs:GetQueueAttributes, sqs:ChangeMessageVisibility]
                Resource: !GetAtt ProgramQueue.Arn
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !GetAtt EventsSigningKey.Id
  MigrateRole:
    Type: AWS::IAM::Role
    Properties:
      <<: *role
      Policies:
        - PolicyName: migrate
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - *write-logs
              # Its own secret, and those with the names and passwords of the users that it creates.
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !If
                  - Generates
                  - - !Ref DatabaseAdminSecret
                    - !GetAtt AdmitSecret.Id
                    - !GetAtt ClaimRoundSecret.Id
                    - !GetAtt SettleSecret.Id
                    - !GetAtt SweepSecret.Id
                    - !GetAtt OpsSecret.Id
                  - - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/migrate-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/admit-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/claim-round-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/settle-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/sweep-??????
                    - !Sub arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:${SecretName}/ops-??????

  # --- optional policies of the roles, each for a parameter ----------------------------------------------------------

  Traces:
    Type: AWS::IAM::ManagedPolicy
    Condition: WithTracing
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_111
            comment: X-Ray accepts no resource for its write actions.
    Properties:
      Description: Writes traces of Muster's functions to X-Ray.
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: [xray:PutTraceSegments, xray:PutTelemetryRecords]
            Resource: "*"
  SecretsKeyUse:
    Type: AWS::IAM::ManagedPolicy
    Condition: WithSecretsKey
    Properties:
      Description: Lets Secrets Manager decrypt Muster's secrets for its functions.
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: kms:Decrypt
            Resource: !Ref SecretsKeyArn
            Condition:
              StringEquals:
                kms:ViaService: !Sub secretsmanager.${AWS::Region}.${AWS::URLSuffix}

  # --- policies for callers and operators ----------------------------------------------------------------------------

  OperatorPolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      Description: Operates Muster - rounds and sweeps by hand, every action of ops, dead letters sent again, and logs read.
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: lambda:InvokeFunction
            Resource: [!GetAtt ClaimRoundFunction.Arn, !GetAtt SweepFunction.Arn, !GetAtt OpsFunction.Arn, !GetAtt MigrateFunction.Arn]
          - Effect: Allow
            Action: lambda:GetFunctionConcurrency
            Resource: !GetAtt SweepFunction.Arn
          - Effect: Allow
            Action:
              - sqs:StartMessageMoveTask
              - sqs:ListMessageMoveTasks
              - sqs:CancelMessageMoveTask
              - sqs:GetQueueAttributes
              - sqs:ReceiveMessage
              - sqs:DeleteMessage
              - sqs:PurgeQueue
            Resource: [!GetAtt MrStatusDeadLetters.Arn, !GetAtt EventsDeadLetters.Arn]
          - Effect: Allow
            Action: sqs:SendMessage
            Resource: [!GetAtt MrStatusQueue.Arn, !GetAtt EventsQueue.Arn, !GetAtt NoticesQueue.Arn, !GetAtt ProgramQueue.Arn]
          - Effect: Allow
            Action: [logs:StartQuery, logs:FilterLogEvents]
            Resource: [!GetAtt FunctionLogs.Arn, !GetAtt ApiLogs.Arn]
          # These actions accept no resource. Only the user who started a query knows its id. This user may read its log groups.
          - Effect: Allow
            Action: [logs:GetQueryResults, logs:StopQuery, cloudwatch:GetMetricData]
            Resource: "*"
          - Effect: Allow
            Action: scheduler:GetSchedule
            Resource: !Sub arn:${AWS::Partition}:scheduler:${AWS::Region}:${AWS::AccountId}:schedule/default/${AWS::StackName}-*
          - Effect: Allow
            Action: execute-api:Invoke
            Resource:
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/POST/ops
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/POST/ops/read
  CallerPolicy:
    Type: AWS::IAM::ManagedPolicy
    Condition: CallersSign
    Properties:
      Description: Calls Muster's API. What a caller sees and withdraws is decided there.
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: execute-api:Invoke
            Resource:
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/*/requests
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/*/requests/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/proposals
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/*/proposals/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/*/promotions/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/holds
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/DELETE/holds/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/DELETE/temporary-roles/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/values
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/values/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/offers
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/repositories
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/me
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/accesses
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/reviews
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/*/reviews/decisions
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/batches
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/batches/*
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/status
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/GET/history
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/POST/ops
              - !Sub arn:${AWS::Partition}:execute-api:${AWS::Region}:${AWS::AccountId}:${HttpApi}/$default/POST/ops/read

  # --- secrets -------------------------------------------------------------------------------------------------------

  # CloudFormation overwrites a stored value when Name, SecretString or GenerateSecretString changes. So never change them.
  ForgeSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/forge
      Description: The forge's token. muster setup --stack stores it.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      SecretString: '{"forge_token":""}'
  # It stays after the stack is deleted, so it has no fixed name.
  CallersSecret:
    Type: AWS::SecretsManager::Secret
    Condition: FunctionsCheckTokens
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      Description: !Sub API tokens and issuers of CI jobs that the stack ${AWS::StackName} accepts.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      SecretString: "# Entries [[token]] and [[job_issuer]], as in muster.toml.\n"
  # The secret SecretName also has the forge's token. So without DatabaseHost, webhook and notify read a copy of their own value.
  # A copy is not JSON, because CloudFormation cannot escape the value.
  WebhookSecret:
    Type: AWS::SecretsManager::Secret
    Condition: NotLocal
    Properties:
      Name: !Sub ${AWS::StackName}/stack/webhook
      Description: The secret of the forge's webhook.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString: !If
        - Generates
        - SecretStringTemplate: "{}"
          GenerateStringKey: webhook_token
          # A comma would split the secret. AWS needs the switch, and the local cloud reads only the list.
          ExcludePunctuation: true
          ExcludeCharacters: "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"
        - !Ref AWS::NoValue
      SecretString: !If
        - Generates
        - !Ref AWS::NoValue
        - !Sub "read_at=${SecretsReadAt} webhook_token={{resolve:secretsmanager:${SecretName}:SecretString:webhook_token::${SecretVersionId}}}"
  NotifySecret:
    Type: AWS::SecretsManager::Secret
    Condition: WithNotifySecret
    Properties:
      Name: !Sub ${AWS::StackName}/stack/notify
      Description: The address to which notify posts.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      SecretString: !If
        - Generates
        - '{"notify_url":""}'
        - !Sub "read_at=${SecretsReadAt} notify_url={{resolve:secretsmanager:${SecretName}:SecretString:notify_url::${SecretVersionId}}}"
  # 64 letters and digits are the base64 of 48 bytes. If these properties change, CloudFormation generates a new key.
  EventsSigningKey:
    Type: AWS::SecretsManager::Secret
    Condition: TellProgram
    Properties:
      Name: !Sub ${AWS::StackName}/stack/events
      Description: The key with which the function program signs events.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        PasswordLength: 64
        # AWS needs the switch, and the local cloud reads only the list.
        ExcludePunctuation: true
        ExcludeCharacters: "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"
  # A user's name contains the start of the stack's id, so two stacks on one server have different users. These secrets do not
  # contain the host, because a new host would then generate new passwords.
  AdmitSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/admit
      Description: The database user of admit.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        SecretStringTemplate: !Sub
          - '{"username":"muster_${Id}_admit"}'
          - &stack-id
            Id: !Select [0, !Split ["-", !Select [2, !Split ["/", !Ref AWS::StackId]]]]
        GenerateStringKey: password
  ClaimRoundSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/claim-round
      Description: The database user of claim-round.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        SecretStringTemplate: !Sub
          - '{"username":"muster_${Id}_claim_round"}'
          - *stack-id
        GenerateStringKey: password
  SettleSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/settle
      Description: The database user of settle.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        SecretStringTemplate: !Sub
          - '{"username":"muster_${Id}_settle"}'
          - *stack-id
        GenerateStringKey: password
  SweepSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/sweep
      Description: The database user of sweep.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        SecretStringTemplate: !Sub
          - '{"username":"muster_${Id}_sweep"}'
          - *stack-id
        GenerateStringKey: password
  OpsSecret:
    Type: AWS::SecretsManager::Secret
    Condition: Generates
    Properties:
      Name: !Sub ${AWS::StackName}/stack/ops
      Description: The database user of ops and orders.
      KmsKeyId: !If [WithSecretsKey, !Ref SecretsKeyArn, !Ref AWS::NoValue]
      GenerateSecretString:
        SecretStringTemplate: !Sub
          - '{"username":"muster_${Id}_ops"}'
          - *stack-id
        GenerateStringKey: password

  # --- inside a VPC --------------------------------------------------------------------------------------------------

  # Lambda uses the function's role to create network interfaces in the subnets. EC2 accepts no narrower resource. The
  # second statement denies these actions to the functions' code.
  VpcInterfaces:
    Type: AWS::IAM::ManagedPolicy
    Condition: InVpc
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_111
            comment: EC2 accepts no resource for these actions before the interface exists. The functions' code may not use them.
    Properties:
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: &interface-actions
              - ec2:CreateNetworkInterface
              - ec2:DescribeNetworkInterfaces
              - ec2:DescribeSubnets
              - ec2:DeleteNetworkInterface
              - ec2:AssignPrivateIpAddresses
              - ec2:UnassignPrivateIpAddresses
            Resource: "*"
          - Effect: Deny
            Action: *interface-actions
            Resource: "*"
            Condition:
              ArnLike:
                lambda:SourceFunctionArn: !Sub arn:${AWS::Partition}:lambda:${AWS::Region}:${AWS::AccountId}:function:${AWS::StackName}-*
  FunctionsGroup:
    Type: AWS::EC2::SecurityGroup
    Condition: InVpc
    Properties:
      GroupDescription: Functions of Muster, to be let in by the group of the database
      VpcId: !Ref VpcId
      SecurityGroupEgress:
        - Description: GitLab, SQS and Lambda
          IpProtocol: tcp
          FromPort: 443
          ToPort: 443
          CidrIp: 0.0.0.0/0
        - Description: the database
          IpProtocol: tcp
          FromPort: !Ref DatabasePort
          ToPort: !Ref DatabasePort
          CidrIp: 0.0.0.0/0
  DatabaseIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: OpensDatabase
    Properties:
      Description: !Sub Functions of the stack ${AWS::StackName}
      GroupId: !Ref DatabaseSecurityGroup
      SourceSecurityGroupId: !Ref FunctionsGroup
      IpProtocol: tcp
      FromPort: !Ref DatabasePort
      ToPort: !Ref DatabasePort
  EndpointsGroup:
    Type: AWS::EC2::SecurityGroup
    Condition: WithEndpoints
    Properties:
      GroupDescription: Interface endpoints, for the functions of Muster
      VpcId: !Ref VpcId
      # With private DNS, all workloads of the VPC use these endpoints, so the group accepts all of them.
      SecurityGroupIngress:
        - Description: all workloads of the VPC
          IpProtocol: tcp
          FromPort: 443
          ToPort: 443
          CidrIp: !Ref VpcCidr
  SqsEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: WithSqsEndpoint
    Properties:
      <<: &endpoint
        VpcEndpointType: Interface
        VpcId: !Ref VpcId
        SubnetIds: !Ref SubnetIds
        SecurityGroupIds: [!Ref EndpointsGroup]
        PrivateDnsEnabled: true
      ServiceName: !Sub com.amazonaws.${AWS::Region}.sqs
  LambdaEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: WithLambdaEndpoint
    Properties:
      <<: *endpoint
      ServiceName: !Sub com.amazonaws.${AWS::Region}.lambda
  SecretsEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: WithSecretsEndpoint
    Properties:
      <<: *endpoint
      ServiceName: !Sub com.amazonaws.${AWS::Region}.secretsmanager

  # --- logs and alarms -----------------------------------------------------------------------------------------------

  FunctionLogs:
    Type: AWS::Logs::LogGroup
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      LogGroupName: !Sub /muster/${AWS::StackName}
      RetentionInDays: !Ref LogRetentionDays
  # Alarms are named STACK-HEADING, with a heading of docs/RUNBOOK.md.
  # CloudWatch cannot publish to a topic that the SNS key encrypts. An alarm contains no request data.
  AlarmTopic:
    Type: AWS::SNS::Topic
    Metadata:
      checkov:
        skip:
          - id: CKV_AWS_26
            comment: CloudWatch may not use the key alias/aws/sns, and an alarm holds only a name and a number.
    Properties:
      TopicName: !Sub ${AWS::StackName}-alarms
  AlarmByEmail:
    Type: AWS::SNS::Subscription
    Condition: HasAlarmEmail
    Properties:
      TopicArn: !Ref AlarmTopic
      Protocol: email
      Endpoint: !Ref AlarmEmail
  LoggedAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<:
        - &to-topic
          AlarmActions: [!Ref AlarmTopic]
          OKActions: [!Ref AlarmTopic]
        - &from-threshold
          ComparisonOperator: GreaterThanOrEqualToThreshold
          TreatMissingData: notBreaching
      AlarmName: !Sub ${AWS::StackName}-logged-alarm
      AlarmDescription: "The code logged an alarm, or found contradictory data. Read the log. See docs/RUNBOOK.md#logged-alarm"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: LoggedAlarms
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  BatchBlockedAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<:
        - *to-topic
        # For values that the sweep reads. While it cannot read them, a ringing alarm goes on ringing.
        - &from-threshold-at-last-sweep
          ComparisonOperator: GreaterThanOrEqualToThreshold
          TreatMissingData: ignore
      AlarmName: !Sub ${AWS::StackName}-batch-blocked
      AlarmDescription: "A batch is BLOCKED: an operator must act. See docs/RUNBOOK.md#batch-blocked"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: PartitionsBlocked
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  InvariantBrokenAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-invariant-broken
      AlarmDescription: "An audit found the same invariant broken twice. See docs/RUNBOOK.md#invariant-broken"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: InvariantsBroken
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  OldestWaitingAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold-at-last-sweep]
      AlarmName: !Sub ${AWS::StackName}-oldest-waiting
      AlarmDescription: "A request has waited for more than an hour. See docs/RUNBOOK.md#oldest-waiting"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: OldestWaitingSeconds
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 3600
  OldestActiveAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold-at-last-sweep]
      AlarmName: !Sub ${AWS::StackName}-oldest-active
      AlarmDescription: "A batch has been active for more than three hours. See docs/RUNBOOK.md#oldest-active"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: OldestActiveSeconds
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 10800
  BranchBehindAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold-at-last-sweep]
      AlarmName: !Sub ${AWS::StackName}-branch-behind
      AlarmDescription: "A commit has been unread for ten minutes, so lists may be out of date. See docs/RUNBOOK.md#branch-behind"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: BehindSeconds
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 600
  TokenExpiresAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: *to-topic
      AlarmName: !Sub ${AWS::StackName}-token-expires
      AlarmDescription: "The forge's token expires within 14 days. See docs/RUNBOOK.md#token-expires"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: TokenDaysLeft
      Statistic: Minimum
      Period: 3600
      EvaluationPeriods: 1
      Threshold: 14
      ComparisonOperator: LessThanThreshold
      TreatMissingData: notBreaching
  OutboxLagAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold-at-last-sweep]
      AlarmName: !Sub ${AWS::StackName}-outbox-lag
      AlarmDescription: "Effects have been due for ten minutes. See docs/RUNBOOK.md#outbox-lag"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: OutboxLagSeconds
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 2
      Threshold: 600
  EffectsGivenUpAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold-at-last-sweep]
      AlarmName: !Sub ${AWS::StackName}-effects-given-up
      AlarmDescription: "Muster gave up effects: an operator must act. See docs/RUNBOOK.md#effects-given-up"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: EffectsGivenUp
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  DatabaseFaultsAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-database-faults
      AlarmDescription: "Many transactions ended in a fault. See docs/RUNBOOK.md#database-faults"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: DatabaseFaults
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 2
      Threshold: 20
  DatabaseCpuAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: WatchDatabase
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-database-cpu
      AlarmDescription: "The database has been busy for 15 minutes. See docs/RUNBOOK.md#database-cpu"
      Namespace: AWS/RDS
      MetricName: CPUUtilization
      Dimensions: &database-instance
        - { Name: DBInstanceIdentifier, Value: !Ref DatabaseInstance }
      Statistic: Average
      Period: 300
      EvaluationPeriods: 3
      Threshold: 80
  DatabaseMemoryAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: WatchDatabase
    Properties:
      <<: *to-topic
      AlarmName: !Sub ${AWS::StackName}-database-memory
      AlarmDescription: "The database has less than 100 MB of free memory. See docs/RUNBOOK.md#database-memory"
      Namespace: AWS/RDS
      MetricName: FreeableMemory
      Dimensions: *database-instance
      Statistic: Minimum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 100000000
      ComparisonOperator: LessThanThreshold
      TreatMissingData: notBreaching
  DatabaseStorageAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: WatchDatabase
    Properties:
      <<: *to-topic
      AlarmName: !Sub ${AWS::StackName}-database-storage
      AlarmDescription: "The database has less than 5 GB of free storage. See docs/RUNBOOK.md#database-storage"
      Namespace: AWS/RDS
      MetricName: FreeStorageSpace
      Dimensions: *database-instance
      Statistic: Minimum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 5000000000
      ComparisonOperator: LessThanThreshold
      TreatMissingData: notBreaching
  DatabaseConnectionsAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: WatchDatabase
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-database-connections
      AlarmDescription: "The database is short of connections. See docs/RUNBOOK.md#database-connections"
      Namespace: AWS/RDS
      MetricName: DatabaseConnections
      Dimensions: *database-instance
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 3
      Threshold: !Ref DatabaseConnectionsMax
  ForgeUnreachableAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-forge-unreachable
      AlarmDescription: "The forge does not answer. See docs/RUNBOOK.md#forge-unreachable"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: ForgeUnreachable
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 3
  MrStatusDeadLettersAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-mr-status-dead-letters
      AlarmDescription: "settle failed five times with hints from the forge. See docs/RUNBOOK.md#mr-status-dead-letters"
      Namespace: AWS/SQS
      MetricName: ApproximateNumberOfMessagesVisible
      Dimensions:
        - { Name: QueueName, Value: !GetAtt MrStatusDeadLetters.QueueName }
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  # Not the age of the queue's oldest message: SQS omits a message from that metric after its third receipt.
  # A refused event is tried again after five minutes or a little more, so one point in three periods keeps the alarm on.
  EventsLateAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-events-late
      AlarmDescription: "An event has not reached its receiver for five minutes. See docs/RUNBOOK.md#events-late"
      Namespace: !Sub Muster/${AWS::StackName}
      MetricName: EventsLate
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 3
      DatapointsToAlarm: 1
      Threshold: 1
  # The metric EventsLate needs a function that runs. This alarm rings if notify or program takes no message from its queue, or crashes.
  # SQS leaves a message out of the age from its third receipt on, which comes after 600 s. So the threshold is well below that.
  EventsDelayedAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-events-delayed
      AlarmDescription: "Events wait too long for notify or program. See docs/RUNBOOK.md#events-delayed"
      Metrics:
        - Id: told
          Label: events-delayed
          Expression: MAX([FILL(notices, 0), FILL(program, 0)])
          ReturnData: true
        - Id: notices
          ReturnData: false
          MetricStat:
            <<: &oldest { Period: 60, Stat: Maximum }
            Metric:
              <<: &age { Namespace: AWS/SQS, MetricName: ApproximateAgeOfOldestMessage }
              Dimensions: [{ Name: QueueName, Value: !GetAtt NoticesQueue.QueueName }]
        - Id: program
          ReturnData: false
          MetricStat: { <<: *oldest, Metric: { <<: *age, Dimensions: [{ Name: QueueName, Value: !GetAtt ProgramQueue.QueueName }] } }
      EvaluationPeriods: 5
      DatapointsToAlarm: 1
      Threshold: 450
  EventsDeadLettersAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-events-dead-letters
      AlarmDescription: "A reader of the events failed five times with an event. See docs/RUNBOOK.md#events-dead-letters"
      Namespace: AWS/SQS
      MetricName: ApproximateNumberOfMessagesVisible
      Dimensions:
        - { Name: QueueName, Value: !GetAtt EventsDeadLetters.QueueName }
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 1
      Threshold: 1
  HintsDelayedAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-hints-delayed
      AlarmDescription: "Hints wait too long for settle. See docs/RUNBOOK.md#hints-delayed"
      Namespace: AWS/SQS
      MetricName: ApproximateAgeOfOldestMessage
      Dimensions:
        - { Name: QueueName, Value: !GetAtt MrStatusQueue.QueueName }
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 900
  # FILL turns missing points into zeros. Without it, CloudWatch looks for older points first and rings hours later. A metric
  # that never had a point has none to fill, which also counts as breaching.
  SweepSilentAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: *to-topic
      AlarmName: !Sub ${AWS::StackName}-sweep-silent
      AlarmDescription: "No sweep has read the database for 13 minutes. See docs/RUNBOOK.md#sweep-silent"
      Metrics:
        - Id: told
          Label: sweep-silent
          Expression: FILL(sweeps, 0)
          ReturnData: true
        - Id: sweeps
          ReturnData: false
          MetricStat:
            Metric:
              # A sweep writes one point, but only if the database has answered.
              Namespace: !Sub Muster/${AWS::StackName}
              MetricName: OutboxLagSeconds
            Period: 60
            Stat: SampleCount
      # Longer than the slowest SweepSchedule, and short enough to ring within 15 minutes.
      EvaluationPeriods: 13
      Threshold: 1
      ComparisonOperator: LessThanThreshold
      TreatMissingData: breaching
  # Only an audit stops rounds if an invariant breaks.
  AuditSilentAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: *to-topic
      AlarmName: !Sub ${AWS::StackName}-audit-silent
      AlarmDescription: "No audit has finished for six hours. See docs/RUNBOOK.md#audit-silent"
      Metrics:
        - Id: told
          Label: audit-silent
          Expression: FILL(audits, 0)
          ReturnData: true
        - Id: audits
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: !Sub Muster/${AWS::StackName}
              MetricName: InvariantsBroken
            Period: 3600
            Stat: SampleCount
      EvaluationPeriods: 6
      Threshold: 1
      ComparisonOperator: LessThanThreshold
      TreatMissingData: breaching
  SweepSlowAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-sweep-slow
      AlarmDescription: "Sweeps take so long that they may miss active batches. See docs/RUNBOOK.md#sweep-slow"
      Namespace: AWS/Lambda
      MetricName: Duration
      Dimensions:
        - { Name: FunctionName, Value: !Ref SweepFunction }
      Statistic: Maximum
      Period: 300
      EvaluationPeriods: 3
      Threshold: 28000
  # Alarms over several metrics. The local cloud refuses them, so they have the condition NotLocal.
  FunctionErrorsAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-function-errors
      AlarmDescription: "Functions end in errors or time-outs. See docs/RUNBOOK.md#function-errors"
      Metrics:
        - Id: told
          Label: function-errors
          # Not +, which gives no value until each function has been called once.
          Expression: SUM([FILL(admit, 0), FILL(webhook, 0), FILL(claimround, 0), FILL(settle, 0), FILL(sweep, 0), FILL(ops, 0), FILL(orders, 0), FILL(reads, 0)])
          ReturnData: true
        - Id: admit
          ReturnData: false
          MetricStat:
            <<: &sum { Period: 300, Stat: Sum }
            Metric:
              <<: &errors { Namespace: AWS/Lambda, MetricName: Errors }
              Dimensions: [{ Name: FunctionName, Value: !Ref AdmitFunction }]
        - Id: webhook
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref WebhookFunction }] } }
        - Id: claimround
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref ClaimRoundFunction }] } }
        - Id: settle
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref SettleFunction }] } }
        - Id: sweep
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref SweepFunction }] } }
        - Id: ops
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref OpsFunction }] } }
        - Id: orders
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref OrdersFunction }] } }
        - Id: reads
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *errors, Dimensions: [{ Name: FunctionName, Value: !Ref ReadsFunction }] } }
      EvaluationPeriods: 2
      Threshold: 3
  FunctionThrottlesAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-function-throttles
      AlarmDescription: "Lambda refused calls: too many executions at once. See docs/RUNBOOK.md#function-throttles"
      Metrics:
        - Id: told
          Label: function-throttles
          # Not +, which gives no value until each function has been called once.
          Expression: SUM([FILL(admit, 0), FILL(webhook, 0), FILL(claimround, 0), FILL(settle, 0), FILL(sweep, 0), FILL(ops, 0), FILL(orders, 0), FILL(reads, 0)])
          ReturnData: true
        - Id: admit
          ReturnData: false
          MetricStat:
            <<: *sum
            Metric:
              <<: &throttles { Namespace: AWS/Lambda, MetricName: Throttles }
              Dimensions: [{ Name: FunctionName, Value: !Ref AdmitFunction }]
        - Id: webhook
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref WebhookFunction }] } }
        - Id: claimround
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref ClaimRoundFunction }] } }
        - Id: settle
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref SettleFunction }] } }
        - Id: sweep
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref SweepFunction }] } }
        - Id: ops
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref OpsFunction }] } }
        - Id: orders
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref OrdersFunction }] } }
        - Id: reads
          ReturnData: false
          MetricStat: { <<: *sum, Metric: { <<: *throttles, Dimensions: [{ Name: FunctionName, Value: !Ref ReadsFunction }] } }
      EvaluationPeriods: 2
      Threshold: 5
  ApiErrorsAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-api-errors
      AlarmDescription: "5 % of the API's answers, and at least five, were a 5xx. See docs/RUNBOOK.md#api-errors"
      Metrics:
        - Id: told
          Label: api-errors
          Expression: IF(errors >= 5 AND errors / calls >= 0.05, 1, 0)
          ReturnData: true
        - Id: errors
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: AWS/ApiGateway
              MetricName: 5xx
              Dimensions: [{ Name: ApiId, Value: !Ref HttpApi }]
            Period: 300
            Stat: Sum
        - Id: calls
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: AWS/ApiGateway
              MetricName: Count
              Dimensions: [{ Name: ApiId, Value: !Ref HttpApi }]
            Period: 300
            Stat: Sum
      EvaluationPeriods: 2
      Threshold: 1
  WebhookSilentAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: NotLocal
    Properties:
      <<: [*to-topic, *from-threshold]
      AlarmName: !Sub ${AWS::StackName}-webhook-silent
      AlarmDescription: "The webhook gets calls, but none reaches Muster with the right secret. See docs/RUNBOOK.md#webhook-silent"
      Metrics:
        - Id: told
          Label: webhook-silent
          # The webhook is optional, so the alarm needs calls. The term with * 0 gives the sum a value if no call was ever authentic.
          Expression: IF(FILL(claims, 0) >= 1 AND FILL(calls, 0) >= 1 AND SUM([FILL(hooks, 0), FILL(claims, 0) * 0]) < 1, 1, 0)
          ReturnData: true
        - Id: claims
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: !Sub Muster/${AWS::StackName}
              MetricName: BatchesClaimed
            Period: 3600
            Stat: Sum
        - Id: calls
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: AWS/Lambda
              MetricName: Invocations
              Dimensions: [{ Name: FunctionName, Value: !Ref WebhookFunction }]
            Period: 3600
            Stat: Sum
        - Id: hooks
          ReturnData: false
          MetricStat:
            Metric:
              Namespace: !Sub Muster/${AWS::StackName}
              MetricName: DeliveriesAuthentic
            Period: 3600
            Stat: Sum
      EvaluationPeriods: 3
      Threshold: 1
  Dashboard:
    Type: AWS::CloudWatch::Dashboard
    Properties:
      DashboardName: !Ref AWS::StackName
      DashboardBody: !Sub |
          {"widgets": [
            {"type": "metric", "x": 0, "y": 0, "width": 12, "height": 6, "properties": {"title": "Requests admitted, batches by their end", "region": "${AWS::Region}", "stat": "Sum", "period": 300, "view": "timeSeries", "metrics": [["Muster/${AWS::StackName}", "RequestsAdmitted"], ["Muster/${AWS::StackName}", "BatchesClaimed"], ["Muster/${AWS::StackName}", "BatchesSucceeded"], ["Muster/${AWS::StackName}", "BatchesFailed"], ["Muster/${AWS::StackName}", "BatchesBlocked"]]}},
            {"type": "metric", "x": 12, "y": 0, "width": 12, "height": 6, "properties": {"title": "What waits: the oldest request, batch, effect and unread commit, in seconds", "region": "${AWS::Region}", "stat": "Maximum", "period": 300, "view": "timeSeries", "metrics": [["Muster/${AWS::StackName}", "OldestWaitingSeconds"], ["Muster/${AWS::StackName}", "OldestActiveSeconds"], ["Muster/${AWS::StackName}", "OutboxLagSeconds"], ["Muster/${AWS::StackName}", "BehindSeconds"]]}},
            {"type": "metric", "x": 0, "y": 6, "width": 12, "height": 6, "properties": {"title": "Trouble", "region": "${AWS::Region}", "stat": "Sum", "period": 300, "view": "timeSeries", "metrics": [["Muster/${AWS::StackName}", "LoggedAlarms"], ["Muster/${AWS::StackName}", "DatabaseFaults"], ["Muster/${AWS::StackName}", "Deadlocks"], ["Muster/${AWS::StackName}", "LockWaits"], ["Muster/${AWS::StackName}", "ForgeUnreachable"], ["Muster/${AWS::StackName}", "EffectsGivenUp"]]}},
            {"type": "metric", "x": 12, "y": 6, "width": 12, "height": 6, "properties": {"title": "Requests that wait", "region": "${AWS::Region}", "stat": "Maximum", "period": 300, "view": "timeSeries", "metrics": [["Muster/${AWS::StackName}", "RequestsWaiting"]]}},
            {"type": "metric", "x": 0, "y": 12, "width": 12, "height": 6, "properties": {"title": "API", "region": "${AWS::Region}", "stat": "Sum", "period": 300, "view": "timeSeries", "metrics": [["AWS/ApiGateway", "Count", "ApiId", "${HttpApi}"], ["AWS/ApiGateway", "4xx", "ApiId", "${HttpApi}"], ["AWS/ApiGateway", "5xx", "ApiId", "${HttpApi}"]]}},
            {"type": "metric", "x": 12, "y": 12, "width": 12, "height": 6, "properties": {"title": "Functions: errors", "region": "${AWS::Region}", "stat": "Sum", "period": 300, "view": "timeSeries", "metrics": [["AWS/Lambda", "Errors", "FunctionName", "${AdmitFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${WebhookFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${ClaimRoundFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${SettleFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${SweepFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${OpsFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${OrdersFunction}"], ["AWS/Lambda", "Errors", "FunctionName", "${ReadsFunction}"]]}},
            {"type": "metric", "x": 0, "y": 18, "width": 12, "height": 6, "properties": {"title": "Functions: slowest, in ms", "region": "${AWS::Region}", "stat": "Maximum", "period": 300, "view": "timeSeries", "metrics": [["AWS/Lambda", "Duration", "FunctionName", "${AdmitFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${WebhookFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${ClaimRoundFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${SettleFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${SweepFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${OpsFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${OrdersFunction}"], ["AWS/Lambda", "Duration", "FunctionName", "${ReadsFunction}"]]}},
            {"type": "metric", "x": 12, "y": 18, "width": 12, "height": 6, "properties": {"title": "Queues: messages that wait", "region": "${AWS::Region}", "stat": "Maximum", "period": 300, "view": "timeSeries", "metrics": [["AWS/SQS", "ApproximateNumberOfMessagesVisible", "QueueName", "${MrStatusQueue.QueueName}"], ["AWS/SQS", "ApproximateNumberOfMessagesVisible", "QueueName", "${MrStatusDeadLetters.QueueName}"], ["AWS/SQS", "ApproximateNumberOfMessagesVisible", "QueueName", "${EventsQueue.QueueName}"], ["AWS/SQS", "ApproximateNumberOfMessagesVisible", "QueueName", "${EventsDeadLetters.QueueName}"]]}}
          ]}

Outputs:
  ApiId:
    Description: Id of the HTTP API
    Value: !Ref HttpApi
  ApiEndpoint:
    Description: Root URL of the API and the page. Next - run muster setup --stack NAME in a clone of your repository
    Value: !GetAtt HttpApi.ApiEndpoint
  DomainTarget:
    Condition: WithDomain
    Description: Next - point a CNAME or alias record of DomainName to it
    Value: !GetAtt Domain.RegionalDomainName
  WebhookUrl:
    Description: >-
      Address for the project's webhook, whose secret is in WebhookTokenSecret. Events on GitLab - push, pipeline and merge request.
      On Gitea - push, pull request, review and status. On GitHub - these four, check suite and workflow run
    Value: !Sub ${HttpApi.ApiEndpoint}/webhooks/${Forge}
  ForgeTokenSecret:
    Condition: NotLocal
    Description: SECRET#KEY of the forge's token. The functions use a new value within a minute
    Value: !If [Generates, !Sub "${ForgeSecret}#forge_token", !Sub "${SecretName}#${Forge}_token"]
  WebhookTokenSecret:
    Condition: NotLocal
    Description: SECRET#KEY of the webhook's secret
    Value: !If [Generates, !Sub "${WebhookSecret}#webhook_token", !Sub "${SecretName}#webhook_token"]
  NotifyUrlSecret:
    Condition: WithNotifySecret
    Description: Next - store the address for messages at this SECRET#KEY
    Value: !If [Generates, !Sub "${NotifySecret}#notify_url", !Sub "${SecretName}#notify_url"]
  EventsSigningKeySecret:
    Condition: TellProgram
    Description: Next - give your program the key in this secret, so that it can verify events
    Value: !Ref EventsSigningKey
  CallersSecret:
    Condition: FunctionsCheckTokens
    Description: Secret with the accepted API tokens and issuers of CI jobs, as in muster.toml
    Value: !Ref CallersSecret
  MigrateFunction:
    Description: Without DatabaseHost, invoke it with {}; it updates the schema to this version and creates the database's users
    Value: !Ref MigrateFunction
  OpsFunction:
    Description: Takes an operator's action from the console. It cannot verify the operator's name
    Value: !Ref OpsFunction
  ClaimRoundFunction:
    Description: Invoke it with {} to run a round
    Value: !Ref ClaimRoundFunction
  ClaimRoundFunctionArn:
    Description: Target of your schedules
    Value: !GetAtt ClaimRoundFunction.Arn
  ClaimRoundScheduleRoleArn:
    Description: The role that lets a schedule start a round
    Value: !GetAtt ClaimRoundFunctionRoundsRole.Arn
  SweepFunction:
    Description: Invoke it with {} to run a sweep
    Value: !Ref SweepFunction
  MrStatusQueueUrl:
    Description: Queue of hints for settle
    Value: !Ref MrStatusQueue
  EventsQueueUrl:
    Description: Queue of domain events; unread events expire after 14 days
    Value: !Ref EventsQueue
  OperatorPolicyArn:
    Description: Next - attach it to the role of your operators
    Value: !Ref OperatorPolicy
  CallerPolicyArn:
    Condition: CallersSign
    Description: Next - attach it to the roles that may ask for changes
    Value: !Ref CallerPolicy
  FunctionsSecurityGroup:
    Condition: InVpc
    Description: Without DatabaseSecurityGroup, let the security group of the database accept connections from it
    Value: !Ref FunctionsGroup
  AlarmTopicArn:
    Description: Next - subscribe the person on call if AlarmEmail is empty
    Value: !Ref AlarmTopic
  LogGroup:
    Description: Logs of all functions, one JSON object per line; docs/reference/METRICS.md lists the fields
    Value: !Ref FunctionLogs
