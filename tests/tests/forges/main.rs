//! The clients of the forges. The tests of GitLab and of its stand-in run in `make test-gitlab`, those of the stand-in for GitHub in
//! `make test-github`. The others need a real Gitea: `make test-gitea`.

mod actions;
mod answers;
mod apply;
mod awkward_commits;
mod calls;
mod contract;
mod day;
mod deploys;
mod gateway;
mod github;
mod gitlab;
mod handlers;
mod held_push;
mod journeys;
mod killed;
mod landing;
mod large;
mod late_runner;
mod local_server;
mod newer_gitea;
mod objections;
mod outages;
mod people;
mod promotions;
mod protection;
mod races;
mod releases;
mod serve;
mod setup;
mod siblings;
mod site;
mod stand_in;
mod uncertain_merges;
