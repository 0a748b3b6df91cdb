//! Accesses and the persons who hold them: adoption, reviews, revokes and lockouts.

mod accesses;
mod adoption;
mod lockouts;
mod names;
mod reviews;
mod revokes;
mod who;

mod costly {
    mod absent;
}
