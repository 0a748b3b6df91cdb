# Small repositories for rendered.rs. Each version is a different N.N.N, so a test finds it in the output of Kustomize and Helm.

a_patch_of_flux_without_its_chart:
  environments: &two [[staging, 2.0.0], [prod, 1.0.0]]
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/base/release.yaml", "apps/{service}/{environment}/patch.yaml"]
  renders: &overlays
    ENV: [kustomize build apps/shop/ENV]
  files:
    apps/shop/base/kustomization.yaml: &release_only "resources: [release.yaml]\n"
    apps/shop/base/release.yaml: &release |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        chart:
          spec: {chart: shop, version: 0.1.0}
        values:
          image: acme/shop:latest
    apps/shop/ENV/kustomization.yaml: &patched "resources: [../base]\npatches: [{path: patch.yaml}]\n"
    apps/shop/ENV/patch.yaml: &release_patch |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        chart:
          spec:
            version: VERSION
        values:
          image: acme/shop:1VERSION

the_fields_of_argo_cd:
  environments: *two
  layout: &one_file |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/{environment}/all.yaml"]
  renders: *overlays
  files:
    apps/shop/ENV/kustomization.yaml: &all_only "resources: [all.yaml]\n"
    apps/shop/ENV/all.yaml: |
      apiVersion: argoproj.io/v1alpha1
      kind: Application
      metadata: {name: shop}
      spec:
        source:
          path: charts/shop
          targetRevision: VERSION
          helm:
            parameters:
              - {name: image.tag, value: 1VERSION}
              - {name: host, value: ENV.example.com}
            values: |
              worker:
                image:
                  tag: 2VERSION
          kustomize:
            images: ["acme/cron:3VERSION"]

inline_patches_of_kustomize:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/base/all.yaml", "apps/{service}/{environment}/kustomization.yaml"]
  renders: *overlays
  files:
    apps/shop/base/kustomization.yaml: *all_only
    apps/shop/base/all.yaml: &two_deployments |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:0.1.0"}]
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: worker}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/worker:7.0.0"}]
    apps/shop/ENV/kustomization.yaml: |
      resources: [../base]
      patches:
        - target: {kind: Deployment, name: shop}
          patch: |
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: any}
            spec:
              template:
                spec:
                  containers:
                    - name: app
                      image: acme/shop:VERSION
        - target: {kind: Deployment, name: worker}
          patch: |
            - op: replace
              path: /spec/template/spec/containers/0/image
              value: acme/worker:1VERSION

a_version_beside_an_image_and_a_declared_one:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/values-{environment}.yaml"]
        versions: [plugin.release]
  renders:
    ENV: [helm template chart -f apps/shop/values-ENV.yaml]
  files:
    apps/shop/values-ENV.yaml: |
      image: {name: shop, version: VERSION}
      worker: {image: acme/worker, version: 1VERSION}
      plugin: {release: 2VERSION}

inherited_values_of_helm:
  environments: [[staging, 2.0.0], [prod, ""], [dev, ""]]
  layout: |
    environments: [dev, staging, prod]
    services:
      - files: ["apps/{service}/values.yaml", "apps/{service}/values-{environment}.yaml"]
  renders:
    ENV: [helm template chart -f apps/shop/values.yaml -f apps/shop/values-ENV.yaml]
  files:
    apps/shop/values.yaml: "app: {repository: acme/shop, tag: 1.0.0}\nsidecar: {image: 'acme/log:5.0.0'}\n"
    apps/shop/values-ENV.yaml: "replicas: 3\n"
    apps/shop/values-staging.yaml: "app: {tag: 2.0.0}\nsidecar: {image: 'acme/log:6.0.0'}\n"

a_pin_and_a_tag_that_wins_over_a_patch:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files:
          - apps/{service}/base/all.yaml
          - apps/{service}/{environment}/kustomization.yaml
          - apps/{service}/{environment}/patch.yaml
  renders: *overlays
  files:
    apps/shop/base/kustomization.yaml: *all_only
    apps/shop/base/all.yaml: *two_deployments
    apps/shop/staging/kustomization.yaml: *patched
    apps/shop/prod/kustomization.yaml: |
      resources: [../base]
      patches: [{path: patch.yaml}]
      images:
        - {name: acme/shop, newTag: 1.0.1}
        - {name: acme/worker, newTag: 6.0.0}
    apps/shop/ENV/patch.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:VERSION"}]

an_inherited_chart_and_container:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files:
          - apps/{service}/base/release.yaml
          - apps/{service}/base/all.yaml
          - apps/{service}/{environment}/patch.yaml
          - apps/{service}/{environment}/kustomization.yaml
  renders: *overlays
  files:
    apps/shop/base/kustomization.yaml: "resources: [release.yaml, all.yaml]\n"
    apps/shop/base/release.yaml: |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        chart:
          spec: {chart: shop, version: 0.2.0}
        values:
          image: acme/web:0.3.0
    apps/shop/base/all.yaml: *two_deployments
    apps/shop/prod/kustomization.yaml: *patched
    apps/shop/prod/patch.yaml: |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        interval: 5m
    apps/shop/staging/kustomization.yaml: |
      resources: [../base]
      patches: [{path: patch.yaml}]
      images: [{name: acme/worker, newTag: 8.0.0}]
    apps/shop/staging/patch.yaml: |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        chart:
          spec: {version: 2.0.0}
        values:
          image: acme/web:3.0.0

one_of_two_containers_with_the_same_image:
  environments: *two
  layout: &patch_first |
    environments: [staging, prod]
    services:
      - files:
          - apps/{service}/base/all.yaml
          - apps/{service}/{environment}/patch.yaml
          - apps/{service}/{environment}/kustomization.yaml
  renders: *overlays
  files:
    apps/shop/base/kustomization.yaml: *all_only
    apps/shop/base/all.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:1.0.0"}, {name: old, image: "acme/shop:0.5.0"}]
    apps/shop/ENV/kustomization.yaml: *patched
    apps/shop/prod/patch.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        replicas: 3
    apps/shop/staging/patch.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:2.0.0"}]

a_new_name_without_a_tag:
  environments: *two
  layout: *patch_first
  renders: *overlays
  files:
    apps/shop/base/kustomization.yaml: *all_only
    apps/shop/base/all.yaml: *two_deployments
    apps/shop/staging/kustomization.yaml: |
      resources: [../base]
      images:
        - {name: acme/shop, newName: r.example/web, newTag: 2.0.0}
    apps/shop/prod/kustomization.yaml: |
      resources: [../base]
      images:
        - {name: acme/shop, newName: r.example/web}

a_program_and_its_migration:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/{environment}/deployment.yaml", "apps/{service}/{environment}/migrate.yaml"]
  renders: *overlays
  files:
    apps/shop/ENV/kustomization.yaml: "resources: [deployment.yaml, migrate.yaml]\n"
    apps/shop/ENV/deployment.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:VERSION"}]
    apps/shop/ENV/migrate.yaml: |
      apiVersion: batch/v1
      kind: Job
      metadata: {name: migrate}
      spec:
        template:
          spec:
            containers: [{name: app, image: "acme/shop:VERSION"}]

one_kustomization_with_all_images:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: [apps/base/all.yaml, "apps/{environment}/kustomization.yaml"]
  renders:
    ENV: [kustomize build apps/ENV]
  files:
    apps/base/kustomization.yaml: *all_only
    apps/base/all.yaml: *two_deployments
    apps/ENV/kustomization.yaml: |
      resources: [../base]
      images:
        - {name: acme/shop, newTag: VERSION}
        - {name: acme/worker, newTag: 1VERSION}

environments_with_other_names_in_folders_and_files:
  environments: [[pre, 2.0.0], [prd, 1.0.0], [tt02, 3.0.0]]
  layout: |
    environments: [tt02, pre, prd]
    services:
      - files: ["apps/{service}/{environment}/values-{environment}.yaml"]
  renders:
    ENV: [helm template chart -f apps/shop/ENV/values-ENV.yaml]
  files:
    apps/shop/ENV/values-ENV.yaml: &tag "image: {tag: VERSION}\n"

documents_that_name_their_environment:
  environments: *two
  layout: *one_file
  renders: *overlays
  files:
    apps/shop/ENV/kustomization.yaml: *all_only
    apps/shop/ENV/all.yaml: |
      apiVersion: argoproj.io/v1alpha1
      kind: Application
      metadata: {name: shop-ENV}
      spec:
        source: {chart: shop, targetRevision: VERSION}
      ---
      apiVersion: argoproj.io/v1alpha1
      kind: Application
      metadata: {name: db-ENV}
      spec:
        source: {chart: db, targetRevision: 1VERSION}

regions_of_production:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{environment}/{region}/{service}.yaml"]
  renders:
    staging/eu: [helm template chart -f apps/staging/eu/shop.yaml]
    prod/eu: [helm template chart -f apps/prod/eu/shop.yaml]
    prod/us: [helm template chart -f apps/prod/us/shop.yaml]
  files:
    apps/ENV/eu/shop.yaml: *tag
    apps/prod/us/shop.yaml: "image: {tag: 0.9.0}\n"

production_in_the_plain_values:
  environments: [[staging, 2.0.0], [prod, 1.0.0]]
  layout: |
    environments: [dev, staging, prod]
    services:
      - files:
          dev: ["apps/{service}/values.yaml", "apps/{service}/values-dev.yaml"]
          staging: ["apps/{service}/values.yaml", "apps/{service}/values-staging.yaml"]
          prod: ["apps/{service}/values.yaml"]
        versions: [main_app.version]
  followers: [dev]
  renders:
    dev: [helm template chart -f apps/shop/values.yaml]
    staging: [helm template chart -f apps/shop/values.yaml -f apps/shop/values-staging.yaml]
    prod: [helm template chart -f apps/shop/values.yaml]
  files:
    apps/shop/values.yaml: "main_app: {version: 1.0.0}\n"
    apps/shop/values-staging.yaml: "main_app: {version: 2.0.0}\n"

two_parts_with_the_same_key:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/{service}/app/base/release.yaml", "apps/{service}/app/{environment}/patch.yaml"]
      - files: ["apps/{service}/infra/base/release.yaml", "apps/{service}/infra/{environment}/patch.yaml"]
  renders:
    ENV: [kustomize build apps/shop/app/ENV, kustomize build apps/shop/infra/ENV]
  files:
    apps/shop/app/base/kustomization.yaml: *release_only
    apps/shop/app/base/release.yaml: *release
    apps/shop/app/ENV/kustomization.yaml: *patched
    apps/shop/app/ENV/patch.yaml: *release_patch
    apps/shop/infra/base/kustomization.yaml: *release_only
    apps/shop/infra/base/release.yaml: *release
    apps/shop/infra/ENV/kustomization.yaml: *patched
    apps/shop/infra/ENV/patch.yaml: |
      apiVersion: helm.toolkit.fluxcd.io/v2
      kind: HelmRelease
      metadata: {name: shop}
      spec:
        chart:
          spec: {version: 5VERSION}

equal_names_below_two_teams:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - files: ["apps/*/{service}/values.yaml", "apps/*/{service}/{environment}.yaml"]
  renders:
    ENV: [helm template chart -f apps/red/shop/values.yaml -f apps/red/shop/ENV.yaml, helm template chart -f apps/blue/shop/ENV.yaml]
  files:
    apps/red/shop/values.yaml: "image: {tag: 0.1.0}\n"
    apps/red/shop/ENV.yaml: *tag
    apps/blue/shop/ENV.yaml: "image: {tag: 1VERSION}\n"

another_file_name_in_each_environment:
  environments: *two
  layout: |
    environments: [staging, prod]
    services:
      - name: shop
        files:
          staging: [apps/staging/shop-trial.yaml]
          prod: [apps/prod/shop-public.yaml]
  renders:
    staging: [helm template chart -f apps/staging/shop-trial.yaml]
    prod: [helm template chart -f apps/prod/shop-public.yaml]
  files:
    apps/staging/shop-trial.yaml: "image: {tag: 2.0.0}\n"
    apps/prod/shop-public.yaml: "image: {tag: 1.0.0}\n"
