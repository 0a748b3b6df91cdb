# A GitLab job that sets values in a Git repository through Muster, and waits for the merge.
spec:
  inputs:
    url:
      description: Address of `muster serve`
    file:
      description: The files to change, one on each line
    values:
      description: KEY=VALUE, one on each line. GitLab expands variables such as $CI_COMMIT_SHORT_SHA
    sequence:
      description: Number of this build. An older build never replaces its values
      default: $CI_PIPELINE_IID
    until:
      description: What the job waits for. `applied` needs a partition that names the check which applies the files
      options: [merged, applied]
      default: merged
    timeout:
      description: How long the job waits
      default: 30m
    sha256:
      description: The checksum that the command must have. Without one, the server's checksum counts
      default: ""
    job:
      description: Name of the job
      default: muster-set
    stage:
      default: deploy
    image:
      description: An image with sh, wget and sha256sum
      default: alpine:3
---
"$[[ inputs.job ]]":
  stage: $[[ inputs.stage ]]
  image: $[[ inputs.image ]]
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  id_tokens:
    MUSTER_ID_TOKEN:
      aud: $[[ inputs.url ]]
  # Inputs reach the script only through the environment, so no input can become a part of it.
  variables:
    GIT_STRATEGY: none
    MUSTER_URL: $[[ inputs.url ]]
    INPUT_FILE: $[[ inputs.file ]]
    INPUT_VALUES: $[[ inputs.values ]]
    INPUT_SEQUENCE: $[[ inputs.sequence ]]
    INPUT_UNTIL: $[[ inputs.until ]]
    INPUT_TIMEOUT: $[[ inputs.timeout ]]
    INPUT_SHA256: $[[ inputs.sha256 ]]
  script:
    - |
      cd "$(mktemp -d)"
      address="${MUSTER_URL%/}/download/muster-$(uname -s)-$(uname -m)"
      wget -q -O muster "$address"
      checksum=${INPUT_SHA256:-$(wget -q -O - "$address.sha256" | cut -d ' ' -f 1)}
      echo "$checksum  muster" | sha256sum -c
      chmod +x muster
      printf '%s\n' "$INPUT_FILE" "$INPUT_VALUES" >operands
      set --
      while read -r line; do [ -z "$line" ] || set -- "$@" "$line"; done <operands
      set -- -- "$@"
      [ "$INPUT_UNTIL" = merged ] || set -- --applied "$@"
      export MUSTER_TOKEN="${MUSTER_TOKEN:-$MUSTER_ID_TOKEN}"
      ./muster set --sequence "$INPUT_SEQUENCE" --wait --timeout "$INPUT_TIMEOUT" "$@"
